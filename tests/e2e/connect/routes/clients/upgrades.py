"""Upgrades to WebSocket and to a protocol that the node does not know."""
from node import TIMEOUT_S, check, head, read_until, response, send, websocket

HOST = "socket.localhost"
UPGRADE = ["connection: keep-alive, Upgrade", "upgrade: lines"]

with websocket() as first, websocket() as second:
    for message in ["hello", "ü" * 200, bytes(range(251)) * 4000]:
        first.send(message)
        second.send("other")
        check(second.recv(TIMEOUT_S), "other")
        check(first.recv(TIMEOUT_S), message)

    assert first.ping().wait(TIMEOUT_S)
    first.close(4000)
    check(first.close_code, 4000)

# Both sides send data together with their head.
connection = send(head("GET /lines", *UPGRADE, host=HOST) + b"early\n", HOST)
answer = read_until(connection, b"\r\n\r\nhello\nearly\n")
check(answer[:12], b"HTTP/1.1 101")

# An upgrade that the task ignores opens no tunnel: the node still checks the next request.
for host in [HOST, "web.localhost"]:
    connection = send(head("GET /", *UPGRADE, host=host), host)
    answer = response(connection)
    answer.read()
    check(answer.status, 200)

    connection.sendall(head("GET /", host="other.localhost"))
    check(response(connection).status, 404)

# A tunnel with HTTP/2 would let the client choose all paths and headers.
connection = send(head("GET /", "connection: upgrade", "upgrade: h2c", host=HOST), HOST)
assert b"h2c" not in response(connection).read()
