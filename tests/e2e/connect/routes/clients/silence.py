"""The node closes connections without a request, but no stream that is open. All cases run at once."""
import queue
import time
from concurrent.futures import ThreadPoolExecutor

import node
from node import Http2, channel, check, head, read_until, read_until_closed, response, send, tcp, websocket

FIRST_REQUEST_S = 10
IDLE_S = 75
TOLERANCE_S = 25
# Longer than every timeout of the node.
SILENCE_S = 130
EVENTS = f"/events?ms={SILENCE_S * 1000}"

node.TIMEOUT_S += SILENCE_S


def closes_after(limit_s, connection):
    start = time.monotonic()
    read_until_closed(connection)
    elapsed_s = time.monotonic() - start
    assert limit_s / 2 < elapsed_s < limit_s + TOLERANCE_S, elapsed_s


def idle_http1():
    connection = send(head("GET /"))
    response(connection).read()
    closes_after(IDLE_S, connection)


def idle_http2():
    client = Http2()
    client.request("GET", "/")
    check(client.status(), 200)
    closes_after(IDLE_S, client.socket)


def events_http1():
    check(response(send(head(f"GET {EVENTS}"))).read(), b"data: first\n\ndata: second\n\n")


def events_http2():
    client = Http2()
    client.request("GET", EVENTS)
    check(client.data() + client.data(), b"data: first\n\ndata: second\n\n")


def upload():
    connection = send(head("POST /echo", "content-length: 11") + b"before")
    read_until(connection, b"before")
    time.sleep(SILENCE_S)
    connection.sendall(b"after")
    read_until(connection, b"after")


def upgraded():
    with websocket() as connection:
        time.sleep(SILENCE_S)
        connection.send("after")
        check(connection.recv(node.TIMEOUT_S), "after")


def grpc_stream(host):
    messages = queue.Queue()
    with channel(host) as server:
        answers = server.stream_stream("/test.Echo/Echo")(iter(messages.get, None), timeout=node.TIMEOUT_S)
        time.sleep(SILENCE_S)
        messages.put(b"after")
        messages.put(None)
        check(list(answers), [b"after"])


CASES = {
    "no handshake": lambda: closes_after(FIRST_REQUEST_S, tcp()),
    "half a head": lambda: closes_after(FIRST_REQUEST_S, send(b"GET / HT")),
    "no preface": lambda: closes_after(FIRST_REQUEST_S, send(b"", protocol="h2")),
    "no stream": lambda: closes_after(FIRST_REQUEST_S, Http2().socket),
    "idle HTTP/1.1": idle_http1,
    "idle HTTP/2": idle_http2,
    "events in HTTP/1.1": events_http1,
    "events in HTTP/2": events_http2,
    "upload": upload,
    "WebSocket": upgraded,
    "gRPC to a component": lambda: grpc_stream("web.localhost"),
    "gRPC to a socket": lambda: grpc_stream("socket.localhost"),
}

with ThreadPoolExecutor(len(CASES)) as threads:
    outcomes = {name: threads.submit(case) for name, case in CASES.items()}
failures = {name: outcome.exception() for name, outcome in outcomes.items() if outcome.exception()}
assert not failures, failures
