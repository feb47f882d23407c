"""Connections to the node under test. The arguments are its address, its port and the root certificate."""
import http.client
import socket
import ssl
import sys

import h2.connection
import h2.events

ADDRESS = (sys.argv[1], int(sys.argv[2]))
ROOT = sys.argv[3]
TIMEOUT_S = 60


def tcp():
    return socket.create_connection(ADDRESS, TIMEOUT_S)


def context(protocol="http/1.1"):
    settings = ssl.create_default_context(cafile=ROOT)
    settings.set_alpn_protocols([protocol])
    return settings


def send(data, host="web.localhost", protocol="http/1.1"):
    """Opens a TLS connection, and sends the data."""
    connection = context(protocol).wrap_socket(tcp(), server_hostname=host)
    connection.sendall(data)
    return connection


def head(line, *fields, host="web.localhost"):
    return "\r\n".join([f"{line} HTTP/1.1", f"host: {host}", *fields, "", ""]).encode()


def response(connection):
    answer = http.client.HTTPResponse(connection)
    answer.begin()
    return answer


def read_until(connection, end):
    data = b""
    while end not in data:
        chunk = connection.recv(65536)
        assert chunk, f"closed after {data}"
        data += chunk
    return data


def read_until_closed(connection):
    data = b""
    try:
        while chunk := connection.recv(65536):
            data += chunk
    except (ConnectionError, ssl.SSLError):
        pass
    return data


def check(actual, expected):
    assert actual == expected, f"expected {expected!r:.200}, got {actual!r:.200}"


def websocket():
    from websockets.sync.client import connect

    # This client reads and writes on two threads. It can hang if a session ticket of TLS 1.3 arrives meanwhile.
    settings = context()
    settings.maximum_version = ssl.TLSVersion.TLSv1_2

    url = "wss://socket.localhost/websocket"
    return connect(url, sock=tcp(), ssl=settings, open_timeout=TIMEOUT_S, ping_interval=None)


def channel(host):
    import grpc

    with open(ROOT, "rb") as root:
        credentials = grpc.ssl_channel_credentials(root.read())
    options = [("grpc.ssl_target_name_override", host), ("grpc.enable_http_proxy", 0)]
    return grpc.secure_channel("%s:%d" % ADDRESS, credentials, options)


class Http2(h2.connection.H2Connection):
    """A connection whose frames the test controls."""

    def __init__(self):
        super().__init__()
        self.config.validate_outbound_headers = False
        self.initiate_connection()
        self.socket = send(self.data_to_send(), protocol="h2")
        self.events = []

    def request(self, method, path, *fields, host="web.localhost"):
        """Starts a request. Only POST has a body."""
        stream = self.get_next_available_stream_id()
        start = [(":method", method), (":scheme", "https"), (":authority", host), (":path", path)]
        self.send_headers(stream, [*start, *fields], end_stream=method != "POST")
        return stream

    def flush(self):
        self.socket.sendall(self.data_to_send())

    def wait_for(self, kind):
        while True:
            while self.events:
                event = self.events.pop(0)
                if isinstance(event, kind):
                    return event
                assert not isinstance(event, h2.events.StreamReset), event

            self.flush()
            data = self.socket.recv(65536)
            assert data, "the node has closed the connection"
            self.events = self.receive_data(data)

    def status(self):
        return int(dict(self.wait_for(h2.events.ResponseReceived).headers)[b":status"])

    def data(self):
        return self.wait_for(h2.events.DataReceived).data
