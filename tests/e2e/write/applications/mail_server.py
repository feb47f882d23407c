"""A mail server that prints what it receives. It requires a login, with TLS on port 4650 or STARTTLS on 5870."""

import email
import ssl
import sys
import threading

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

address, password = sys.argv[1:]
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("cert.pem", "key.pem")


class Printer:
    async def handle_DATA(self, server, session, envelope):
        text = email.message_from_bytes(envelope.content).get_payload().strip()
        print(f"{envelope.rcpt_tos[0]}: {text}", flush=True)
        return "250 OK"


def check_login(server, session, envelope, mechanism, login):
    return AuthResult(success=login.password == password.encode(), handled=False)


common = {"hostname": address, "server_hostname": "outside", "authenticator": check_login, "auth_required": True}
Controller(Printer(), port=4650, ssl_context=tls, auth_require_tls=False, ready_timeout=60, **common).start()
Controller(Printer(), port=5870, tls_context=tls, require_starttls=True, ready_timeout=60, **common).start()
print("ready", flush=True)
threading.Event().wait()
