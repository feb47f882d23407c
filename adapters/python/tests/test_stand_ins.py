"""What the guest supplies in place of a part of Gunicorn, SQLite or gettext."""

import contextlib
import gettext
import io
import os
import sqlite3
import ssl
import time
from unittest import mock

from minicloud_runtime import sqlite_time, tls_ciphers, translations
from minicloud_runtime.programs import access_log, proxies

from . import FolderTest

CATALOG = r"""
msgid ""
msgstr "Content-Type: text/plain; charset=UTF-8\nPlural-Forms: nplurals=2; plural=n != 1;\n"

msgctxt "shop"
msgid "apple"
msgid_plural "apples"
msgstr[0] "Apfel"
msgstr[1] "Äpfel"

#, fuzzy
msgid "pear"
msgstr "Birne"
"""


class StandInsTest(FolderTest):
    def test_only_a_trusted_proxy_reports_the_scheme(self):
        for trusted, scheme in (("*", "https"), ("::1, 10.0.0.0/8", "https"), (["10.0.0.2"], "http"), ("", "http")):
            application = proxies.trusting(lambda environ, _: environ, {"forwarded_allow_ips": trusted})
            environ = {"wsgi.url_scheme": "http", "REMOTE_ADDR": "10.0.0.1", "HTTP_X_FORWARDED_PROTO": "https"}
            self.assertEqual(application(environ, None)["wsgi.url_scheme"], scheme, trusted)

    def test_the_access_log_has_the_fields_of_gunicorn(self):
        def application(environ, start_response):
            start_response("201 Created", [("X-Id", "7")])(b"ab")
            return [b"cde"]

        environ = {"REQUEST_METHOD": "PUT", "RAW_URI": "/a?b", "SERVER_PROTOCOL": "HTTP/1.1", "REMOTE_ADDR": "::1"}
        environ |= {"HTTP_USER_AGENT": 'x"\ny', "HTTP_AUTHORIZATION": "Basic YWRtaW46cHc=", "HTTP_X_VIA": "z"}
        with self.assertLogs("gunicorn.access") as logs:
            logged = access_log.logged(application, access_log.FORMAT + " %({x-id}o)s %({X-Via}i)s %(T)d")
            body = logged(environ, lambda *_: len)
            self.assertEqual(list(body), [b"cde"])
            body.close()
        self.assertRegex(
            logs.records[0].getMessage(), r'\A::1 - admin \[.*\] "PUT /a\?b HTTP/1.1" 201 5 "-" "x\\"\\x0ay" 7 z 0$'
        )

    def test_sqlite_converts_to_local_time_and_back(self):
        self.addCleanup(time.tzset)
        patch = mock.patch.dict(os.environ, TZ="JST-9")
        patch.start()
        self.addCleanup(patch.stop)
        time.tzset()

        with contextlib.closing(sqlite_time.add_to(sqlite3.connect(":memory:"))) as database:
            database.execute("CREATE TABLE t (a, b DEFAULT (datetime(0, 'unixepoch', 'LocalTime', '+1 day')))")
            database.execute("CREATE INDEX days ON t (date(b))")
            database.execute("INSERT INTO t (a) VALUES (strftime('utc %H', '10:00', ?))", ["utc"])
            self.assertEqual(database.execute("SELECT * FROM t").fetchall(), [("utc 01", "1970-01-02 09:00:00")])

    def test_a_cipher_list_excludes_what_it_does_in_openssl(self):
        for text in (
            "DEFAULT@SECLEVEL=1",
            "HIGH:!aNULL:!kRSA:!MD5",
            "ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM:RSA+AES:!aNULL:!eNULL:!DSS:!AESCCM",
            "ECDH+AESGCM",
            "ALL:-AES128:!aRSA:+AES256",
            "RSA:ECDHE-RSA-AES256-GCM-SHA384",
        ):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.set_ciphers(text)
            allowed = {cipher["name"] for cipher in context.get_ciphers()}
            self.assertEqual(set(tls_ciphers.excluded_by(text)), set(tls_ciphers.SUITES) - allowed, text)

    def test_translations_are_compiled(self):
        root = self.folder({"a.po": CATALOG, "bad.po": "msgid what\nnext"})
        for flags, pear in (([], "pear"), (["-f"], "Birne")):
            self.assertEqual(translations.msgfmt(["msgfmt", *flags, "-o", root / "a.mo", root / "a.po"])[2], 0)
            found = gettext.GNUTranslations(io.BytesIO((root / "a.mo").read_bytes()))
            self.assertEqual((found.npgettext("shop", "apple", "apples", 2), found.gettext("pear")), ("Äpfel", pear))
        self.assertEqual(translations.msgfmt(["msgfmt", "-o", root / "bad.mo", root / "bad.po"])[2], 1)
