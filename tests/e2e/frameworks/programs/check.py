"""Checks a running server from outside: `check.py django|live HOST:PORT`."""

import http.client
import os
import re
import socket
import sys
import time
import urllib.request
import zlib
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

kind, address = sys.argv[1:]
browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(), urllib.request.ProxyHandler({}))


def fetch(path, body=None, headers=None):
    with browser.open(urllib.request.Request(f"http://{address}{path}", body, headers or {}), timeout=60) as response:
        return response.read()


def submit(path, **fields):
    token = re.search(r'name="csrfmiddlewaretoken" value="(\w+)"', fetch(path).decode())[1]
    return fetch(path, urlencode({"csrfmiddlewaretoken": token, **fields}).encode())


def django():
    assert b"Site administration" in submit("/admin/login/?next=/admin/", username="ada", password="s3cret-enough")
    name = os.urandom(4).hex()
    submit("/admin/auth/group/add/", name=name)
    with ThreadPoolExecutor(4) as pool:
        assert all(name.encode() in text for text in pool.map(fetch, ["/groups"] * 12))

    # Django keeps the first one in memory, and the second one in a temporary file.
    for content in (b"small", os.urandom(3_000_000)):
        body = (
            b'--edge\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\n%s\r\n--edge--\r\n' % content
        )
        assert fetch("/upload", body, {"Content-Type": "multipart/form-data; boundary=edge"}) == content


def join_chat():
    host, _, port = address.rpartition(":")
    stream = socket.create_connection((host, int(port)), timeout=60).makefile("rwb")
    stream.write(
        b"GET /chat HTTP/1.1\r\nHost: live\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        b"Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n"
        b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
    )
    stream.flush()
    assert b" 101 " in stream.readline()
    while stream.readline().strip():
        pass
    return stream


def live():
    before = int(fetch("/"))
    time.sleep(0.5)
    assert int(fetch("/")) > before + 2, "the event loop runs between requests"

    started = time.monotonic()
    with ThreadPoolExecutor(20) as pool:
        assert set(pool.map(fetch, ["/query", "/query", "/write"] * 20)) == {b"42"}
    assert time.monotonic() - started < 20, "a request has waited for the timeout of the pool"

    # The server closes the connection after an exception. A client that is not told sends its next request there.
    connection = http.client.HTTPConnection(address, timeout=60)
    connection.request("GET", "/fail")
    response = connection.getresponse()
    assert (response.status, response.will_close) == (500, True)

    upload = http.client.HTTPConnection(address, timeout=60)
    upload.putrequest("POST", "/echo")
    upload.putheader("Transfer-Encoding", "chunked")
    upload.endheaders(b"4\r\none\n\r\n")
    response = upload.getresponse()
    assert response.read(4) == b"one\n", "the application answers during an upload"
    upload.send(b"4\r\ntwo\n\r\n0\r\n\r\n")
    assert response.read() == b"two\n"

    streams = [join_chat() for _ in range(200)]
    streams[0].write(b"\x81\x84\0\0\0\0news")
    streams[0].flush()
    for stream in streams:
        first, size = stream.read(2)
        data = stream.read(size)
        assert (zlib.decompressobj(-15).decompress(data + b"\0\0\xff\xff") if first & 0x40 else data) == b"news"


{"django": django, "live": live}[kind]()
