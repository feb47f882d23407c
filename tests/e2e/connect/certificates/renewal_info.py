"""Adds renewal information (RFC 9773) to a Pebble that has none, as a proxy in front of it.

The arguments are the address, the own port, the port of Pebble, the certificate, its key, and a JSON file. That
file has the `suggestedWindow`, and whether the certificate `isReplaced` already. Each order and each request for
renewal information prints a line.
"""
import base64
import http.client
import http.server
import json
import ssl
import sys

ADDRESS, PORT, PEBBLE_PORT, CERTIFICATE, KEY, SETTINGS = sys.argv[1:]
PATH = "/renewal/"
ALREADY_REPLACED = {"type": "urn:ietf:params:acme:error:alreadyReplaced", "status": 409}


def settings():
    with open(SETTINGS) as file:
        return json.load(file)


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        if self.path.startswith(PATH):
            print("asked", self.path.removeprefix(PATH), flush=True)
            return self.send(200, [("Retry-After", "3600")], json.dumps(settings()).encode())

        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        added = {}
        if self.path == "/dir":
            added["renewalInfo"] = f"https://{ADDRESS}:{PORT}{PATH}"
        elif self.path == "/order-plz":
            payload = base64.urlsafe_b64decode(json.loads(request)["payload"] + "==")
            replaces = json.loads(payload).get("replaces")
            print("ordered", replaces, flush=True)
            if replaces and settings()["isReplaced"]:
                return self.send(409, [], json.dumps(ALREADY_REPLACED).encode())
            if replaces:
                added["replaces"] = replaces

        # Pebble builds its URLs from the Host header, so they lead here.
        trust = ssl.create_default_context(cafile=CERTIFICATE)
        trust.verify_flags = ssl.VERIFY_X509_PARTIAL_CHAIN
        pebble = http.client.HTTPSConnection(ADDRESS, int(PEBBLE_PORT), context=trust)
        pebble.request(self.command, self.path, request, dict(self.headers))
        response = pebble.getresponse()

        body = response.read()
        if added:
            body = json.dumps(json.loads(body) | added).encode()
        self.send(response.status, response.getheaders(), body)

    def send(self, status, headers, body):
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_POST = answer


class Server(http.server.ThreadingHTTPServer):
    def server_bind(self):
        """Unlike that of the base class, this does not ask the resolver for the name of the address."""
        self.socket.bind(self.server_address)


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(CERTIFICATE, KEY)
server = Server((ADDRESS, int(PORT)), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
print("listening", flush=True)
server.serve_forever()
