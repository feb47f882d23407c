"""Bodies pass through the node piece by piece, and only as fast as the receiver reads."""
from node import Http2, check, head, read_until, send

PIECES = [b"first piece", b"second piece"]
# This includes the socket buffers of the kernel.
BUFFERED_MIB_MAX = 100

connection = send(head("POST /echo", "transfer-encoding: chunked"))
for piece in PIECES:
    connection.sendall(b"%x\r\n%s\r\n" % (len(piece), piece))
    read_until(connection, piece)

client = Http2()
stream = client.request("POST", "/echo")
for piece in PIECES:
    client.send_data(stream, piece)
    check(client.data(), piece)

connection = send(head("POST /echo", f"content-length: {1 << 40}"))
connection.settimeout(1)
try:
    for _ in range(BUFFERED_MIB_MAX * 64):
        connection.sendall(bytes(16 << 10))
    raise AssertionError("the node accepts a body whose echo nobody reads")
except TimeoutError:
    pass
