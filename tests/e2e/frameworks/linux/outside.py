"""Two servers at the address of the first argument: one with TLS 1.2, and one that shows what was posted to it."""

import gzip
import http.server
import pathlib
import ssl
import sys
import threading

posted = []


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        posted.append(gzip.decompress(body) if self.headers["Content-Encoding"] == "gzip" else body)
        self.do_GET()

    def do_GET(self):
        body = b"".join(posted)
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        pass


secure, plain = (http.server.ThreadingHTTPServer((sys.argv[1], 0), Handler) for _ in range(2))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("server.pem", "server.key")
context.maximum_version = ssl.TLSVersion.TLSv1_2
named = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
named.load_cert_chain("named.pem", "named.key")
context.sni_callback = lambda connection, name, _: setattr(connection, "context", named) if name == "named" else None
secure.socket = context.wrap_socket(secure.socket, server_side=True)

threading.Thread(target=secure.serve_forever, daemon=True).start()
addresses = f"TLS_SERVER={sys.argv[1]}:{secure.server_port}\nPLAIN_SERVER={sys.argv[1]}:{plain.server_port}\n"
pathlib.Path("addresses").write_text(addresses)
plain.serve_forever()
