"""Checks a running service that was built from the folder `wsgi` or `asgi`. Exits with 1 if a check fails.

The service needs the variable GREETING=grüß dich, an egress rule for --host, and the certificate as --egress-ca.
"""

import argparse
import hashlib
import http.client
import json
import random
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlencode, urlsplit

import servers

TIMEOUT_SECONDS = 30
LARGE = random.Random(1).randbytes(3_000_000)


def connect():
    url = urlsplit(options.url)
    if url.scheme == "http":
        return http.client.HTTPConnection(url.netloc, timeout=TIMEOUT_SECONDS)

    # The name of a route need not resolve on this machine.
    connection = http.client.HTTPConnection(url.netloc, timeout=TIMEOUT_SECONDS)
    plain = socket.create_connection((options.host, url.port or 443), TIMEOUT_SECONDS)
    context = ssl.create_default_context(cafile=options.route_ca)
    connection.sock = context.wrap_socket(plain, server_hostname=url.hostname)
    return connection


def begin(path, method="GET", body=None, headers=None, **query):
    connection = connect()
    connection.request(method, f"{path}?{urlencode(query)}" if query else path, body, headers or {})
    return connection.getresponse()


def read(path, *arguments, **query):
    response = begin(path, *arguments, **query)
    body = response.read()
    assert response.status == 200, (response.status, body[:200])
    return body


def read_json(path, *arguments, **query):
    return json.loads(read(path, *arguments, **query))


def equal(actual, expected):
    assert actual == expected, f"{actual!r:.400} is not {expected!r:.400}"


def clients():
    return ["urllib", "requests", "httpx"] + (["httpx-async"] if options.kind == "asgi" else [])


def fetch(client, url, body=b"abc", timeout=10):
    return read(f"/fetch/{client}", "POST", body, url=url, timeout=timeout)


def check_environment():
    found = read_json("/probe/environment")
    equal(found["greeting"], "grüß dich")
    equal(found["names"], ["GREETING", "HOME", "HOSTNAME", "PATH", "PWD"])
    assert "templates" in found["files"] and ".hidden" not in found["files"], found


def check_request():
    url = urlsplit(options.url)
    forged = {"X-Forwarded-For": "192.0.2.1", "X_Forwarded_For": "192.0.2.2", "X-Forwarded-Proto": "gopher"}
    for method in ("GET", "PUT", "PROPFIND"):
        found = read_json("/request/a%20b/%C3%A4", method, None, {"X-Test": "value", **forged}, q="ü&=")
        assert found.pop("client").startswith("127."), found
        expected = {"method": method, "rest": "a b/ä", "query": "ü&=", "header": "value"}
        equal(found, {**expected, "scheme": url.scheme, "host": url.netloc})


def check_statuses():
    equal(begin("/missing").status, 404)
    equal(begin("/empty").status, 204)
    response = begin("/hello", "HEAD", name="a")
    equal((response.status, response.getheader("Content-Length"), response.read()), (200, "16", b""))
    equal(begin("/stream", "HEAD", count=10**9, size=1, pause=0).status, 200)


def check_files():
    equal(read("/hello", name="<ä>").decode(), "<p>Hello, &lt;ä&gt;!</p>")

    response = begin("/static/site.css")
    equal((response.read(), response.getheader("Content-Type")), (b"p { color: teal; }\n", "text/css; charset=utf-8"))
    equal(begin("/static/site.css", headers={"If-None-Match": response.getheader("ETag")}).status, 304)
    equal(begin("/static/site.css", headers={"Range": "bytes=4-8"}).read(), b"color")


def check_wsgi_links():
    equal(read("/link"), b"/request/a%20b/c?route=d")


def check_cookies():
    cookies = [value.partition(";")[0] for value in begin("/visits").headers.get_all("Set-Cookie")]
    equal(sorted(cookie.partition("=")[0] for cookie in cookies), ["flavor", "session"])
    equal(read("/visits", headers={"Cookie": "; ".join(cookies)}), b"2")


def check_upload():
    head = '--b\r\nContent-Disposition: form-data; name="title"\r\n\r\nGrüße\r\n'
    head += '--b\r\nContent-Disposition: form-data; name="file"; filename="ä b.bin"\r\n\r\n'
    body = head.encode() + LARGE + b"\r\n--b--\r\n"
    found = read_json("/upload", "POST", body, {"Content-Type": "multipart/form-data; boundary=b"})
    equal(found, {"name": "ä b.bin", "title": "Grüße", "sha256": hashlib.sha256(LARGE).hexdigest()})


def check_streamed_request():
    """An instance handles one request at a time, so it gets the request when the body is complete."""
    connection = connect()
    connection.putrequest("POST", "/echo")
    connection.putheader("Transfer-Encoding", "chunked")
    connection.endheaders(b"4\r\none\n\r\n")
    connection.send(b"4\r\ntwo\n\r\n0\r\n\r\n")
    equal(connection.getresponse().read(), b"one\ntwo\n")


def check_streamed_response():
    response = begin("/stream", count=2, size=1, pause=0.5)
    equal(response.read(1), b"x")
    start = time.monotonic()
    equal(response.read(), b"x")
    assert time.monotonic() - start > 0.4, "the first chunk came only with the last one"

    equal(len(read("/stream", count=8, size=3_000_000, pause=0)), 24_000_000)


def check_broken_streams():
    try:
        body = begin("/stream", count=1, size=10, pause=0.1, fail=1).read()
    except (http.client.HTTPException, ConnectionError):
        body = None
    assert body is None, "a response that failed looks complete"

    # Instances that went on with these streams would use up the memory of the task.
    for _ in range(12):
        connection = connect()
        connection.request("GET", "/stream?count=6000&size=10&pause=0.01")
        response = connection.getresponse()
        equal(response.read(1), b"x")
        response.close()
        connection.close()
        time.sleep(0.05)


def check_exception():
    equal(begin("/fail").status, 500)
    equal(begin("/empty").status, 204)


def check_library():
    expected = {"colorsys": [0, 1, 1], "xml": "b", "codec": "d6", "version": "2.34.2", "resource": True}
    expected |= {"data file": True, "package loader": True, "zone": "2024-07-01T00:00:00+02:00"}
    equal(read_json("/probe/library"), expected)


def check_clocks():
    found = read_json("/probe/clocks")
    assert abs(found["now"] - time.time()) < 10 and 0.05 <= found["slept"] < 5 and found["process"] > 0, found


def check_passwords():
    expected = {
        "scrypt": hashlib.scrypt(b"password", salt=b"salt", n=1024, r=8, p=2).hex(),
        "sha256": hashlib.pbkdf2_hmac("sha256", b"p" * 70, b"salt", 5000, 40).hex(),
        "sha512": hashlib.pbkdf2_hmac("sha512", b"password", b"salt", 50).hex(),
    }
    equal(read_json("/probe/passwords"), expected)


def check_random_state():
    """Requests that overlap have different instances."""
    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(lambda _: read_json("/instance", sleep=1), range(2))
    assert all(first[name] != second[name] for name in ("random", "secrets", "uuid", "tempfile")), (first, second)


def check_outgoing_requests():
    plain = servers.Server(options.host, servers.Reverse)
    secure = servers.Server(options.host, servers.Reverse, (options.cert, options.key))
    for client in clients():
        for url in (f"http://{options.host}:{plain.port}/", f"https://{options.host}:{secure.port}/"):
            equal(fetch(client, url), b"cba")
            equal(fetch(client, url, LARGE[:1_000_000]), LARGE[:1_000_000][::-1])


def check_outgoing_errors():
    with tempfile.TemporaryDirectory() as folder:
        certificate = [str(Path(folder, name)) for name in ("cert.pem", "key.pem")]
        command = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=stranger -addext basicConstraints=CA:FALSE"
        more = ["-addext", f"subjectAltName=IP:{options.host}", "-out", certificate[0], "-keyout", certificate[1]]
        subprocess.run([*command.split(), *more], check=True, capture_output=True)
        stranger = servers.Server(options.host, servers.Reverse, certificate)
    plain = servers.Server(options.host, servers.Reverse)

    with socket.socket() as closed:
        closed.bind((options.host, 0))
        for client in clients():
            for url, timeout, words in [
                (f"https://{options.host}:{stranger.port}/", 10, [b"certificate_verify_failed"]),
                (f"http://{options.host}:{closed.getsockname()[1]}/", 10, [b"refused", b"attempts failed"]),
                (f"http://{options.host}:{plain.port}/slow", 0.3, [b"timeout"]),
                ("http://missing-service/", 10, [b"cannot resolve"]),
            ]:
                answer = fetch(client, url, timeout=timeout)
                assert any(word in answer.lower() for word in words), (client, url, answer)


def check_mail():
    server = servers.Server(options.host, servers.Mail, (options.cert, options.key))
    equal(read_json("/mail", host=options.host, port=server.port), {})
    assert b"Subject: Your order" in server.messages[0], server.messages


def check_asgi_lifespan():
    response = begin("/state")
    equal((response.read(), response.getheader("X-Middleware")), (b"true", "yes"))


def check_asgi_background_task():
    name = time.time_ns()
    read("/background", "POST", name=name)
    equal(read_json("/background", name=name), False)
    wait_for_file(name)


def check_asgi_disconnect():
    for method, path, first in [("GET", "/events", b"x"), ("GET", "/news", b"x"), ("HEAD", "/news", b"")]:
        name = time.time_ns()
        connection = connect()
        connection.request(method, f"{path}?name={name}")
        with connection.getresponse() as response:
            equal(response.read(1), first)
        connection.close()
        wait_for_file(name)


def wait_for_file(name):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not read_json("/background", name=name):
        assert time.monotonic() < deadline, "the application did not create its file"
        time.sleep(0.2)


def check_database(url):
    equal(read_json("/database", url=url), [2**63 - 1, bytes(range(256)).hex(), "2024-01-02T03:04:05", 2, True])


def check_log():
    source = Path(__file__).parent / {"wsgi": "wsgi/app.py", "asgi": "asgi/main.py"}[options.kind]
    line = source.read_text().splitlines().index('    raise RuntimeError("failed on purpose")') + 1
    expected = [f'File "/app/{source.name}", line {line}, in fail', 'raise RuntimeError("failed on purpose")']
    expected += ["about to fail", "printed by the application"]

    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        log = subprocess.run(options.log, shell=True, check=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        missing = [text for text in expected if text.encode() not in log.stdout]
        if not missing:
            return
        assert time.monotonic() < deadline, f"the log lacks {missing}"
        time.sleep(0.2)


def main():
    checks = {name: check for name, check in globals().items() if name.startswith("check_")}
    del checks["check_database"]
    for url in options.database:
        checks[f"check_database {urlsplit(url).scheme}"] = lambda url=url: check_database(url)

    failures = 0
    for name, check in checks.items():
        if name.startswith(("check_asgi", "check_wsgi")) and not name.startswith(f"check_{options.kind}"):
            continue
        try:
            check()
            print("ok    ", name)
        except (AssertionError, OSError, ValueError, http.client.HTTPException):
            failures += 1
            print("FAILED", name, traceback.format_exc(), sep="\n")
    return 1 if failures else 0


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("kind", choices=["wsgi", "asgi"])
parser.add_argument("url", help="the base URL: a published port, or a route")
parser.add_argument("--host", required=True, help="the loopback address of the node; servers of this script use it too")
parser.add_argument("--cert", required=True, help="a certificate for --host that the service trusts")
parser.add_argument("--key", required=True, help="its key")
parser.add_argument("--log", required=True, help="a shell command that prints the log of the service")
parser.add_argument("--route-ca", help="the output of `minicloud cert ca`, for a route")
parser.add_argument("--database", action="append", default=[], help="for wsgi: a URL of SQLAlchemy to check")

if __name__ == "__main__":
    options = parser.parse_args()
    sys.exit(main())
