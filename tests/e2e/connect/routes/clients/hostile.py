"""Attacks on the port for HTTPS. After each one, the node must serve another client."""
import contextlib
import ssl

from node import Http2, check, head, read_until_closed, response, send, tcp

SOCKET = "socket.localhost"


def large_heads():
    for size, status in [(30_000, 200), (34_000, 431)]:
        check(response(send(head("GET /", "large: " + "a" * size))).status, status)

        client = Http2()
        client.request("GET", "/", ("large", "a" * size))
        check(client.status(), status)


def not_tls():
    for data in [head("GET /", "connection: close"), b"\x16\x03\x01\xff\xff" + bytes(999), bytes(range(256))]:
        connection = tcp()
        connection.sendall(data)
        assert b"web-1" not in read_until_closed(connection)


def invalid_requests():
    for request in [
        b"\0\1\2\r\n\r\n",
        b"GET / HTTP/1.1\r\n\r\n",
        head("GET /", f"host: {SOCKET}"),
        head("GET /", host=""),
        head("GET /", host="ü.localhost"),
        head("GET /", host="evil@web.localhost"),
        head("GET /", host="web.localhost:evil.example.com"),
        head("CONNECT web.localhost:80"),
        head("POST /", "content-length: 1", "content-length: 2"),
        head("POST /", "transfer-encoding : chunked"),
    ]:
        status = response(send(request)).status
        assert 400 <= status < 500, (request, status)


def two_hosts():
    """The task must see the host that chose the route."""
    answer = response(send(head(f"GET https://{SOCKET}/", host="evil.localhost"), SOCKET))
    assert b"evil" not in answer.read()

    client = Http2()
    client.request("GET", "/", ("host", "evil.localhost"), host=SOCKET)
    assert b"evil" not in client.data()


def smuggling():
    """A body must not become a request on a connection that other clients share."""
    hidden = head("GET /sicken", host=SOCKET)
    length = f"content-length: {len(hidden)}"
    response(send(head("GET /", length, "connection: content-length", host=SOCKET) + hidden)).read()

    client = Http2()
    stream = client.request("POST", "/", ("content-length", "0"), host=SOCKET)
    client.send_data(stream, hidden, end_stream=True)
    client.flush()

    for _ in range(5):
        answer = response(send(head("GET /health", host=SOCKET)))
        check((answer.status, answer.read()[:20]), (200, b"socket-1 GET /health"))


def rapid_resets():
    """CVE-2023-44487."""
    client = Http2()
    for _ in range(1000):
        client.reset_stream(client.request("GET", "/late?ms=100"))
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        client.flush()
    return client


def endless_head():
    """A HEADERS frame and empty CONTINUATION frames, none of which ends the head."""
    connection = Http2().socket
    connection.sendall(b"\0\0\1\1\0\0\0\0\1\x82" + b"\0\0\0\x09\0\0\0\0\1" * 1000)
    read_until_closed(connection)


def unfinished_requests():
    return [tcp() for _ in range(300)] + [send(b"GET / HT") for _ in range(30)]


def abandoned_uploads():
    for _ in range(30):
        send(head("POST /echo", "content-length: 1000") + b"start").close()


for attack in [
    large_heads,
    not_tls,
    invalid_requests,
    two_hosts,
    smuggling,
    rapid_resets,
    endless_head,
    unfinished_requests,
    abandoned_uploads,
]:
    open_connections = attack()
    check((attack, response(send(head("GET /"))).read()), (attack, b"web-1 /"))
