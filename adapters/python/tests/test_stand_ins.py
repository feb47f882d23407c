"""What the guest supplies in place of a part of Gunicorn, SQLite or gettext."""

import contextlib
import gettext
import io
import logging
import sqlite3

from minicloud_runtime import sqlite_time, translations
from minicloud_runtime.programs import access_log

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
    def test_the_access_log_has_the_fields_of_gunicorn(self):
        def application(environ, start_response):
            start_response("201 Created", [("X-Id", "7")])(b"ab")
            return [b"cde"]

        self.addCleanup(logging.getLogger("gunicorn.access").handlers.clear)
        environ = {"REQUEST_METHOD": "PUT", "RAW_URI": "/a?b", "SERVER_PROTOCOL": "HTTP/1.1", "REMOTE_ADDR": "::1"}
        environ |= {"HTTP_USER_AGENT": 'x"\ny', "HTTP_AUTHORIZATION": "Basic YWRtaW46cHc=", "HTTP_X_VIA": "z"}
        with contextlib.redirect_stdout(io.StringIO()) as output:
            logged = access_log.logged(application, "-", access_log.FORMAT + " %({x-id}o)s %({X-Via}i)s %(T)d")
            body = logged(environ, lambda *_: len)
            self.assertEqual(list(body), [b"cde"])
            body.close()
        self.assertRegex(output.getvalue(), r'\A::1 - admin \[.*\] "PUT /a\?b HTTP/1.1" 201 5 "-" "x\\"\\x0ay" 7 z 0\n')

    def test_local_time_is_utc_in_sqlite(self):
        with contextlib.closing(sqlite_time.add_to(sqlite3.connect(":memory:"))) as database:
            database.execute("CREATE TABLE t (a, b DEFAULT (datetime(0, 'unixepoch', 'LocalTime', '+1 day')))")
            database.execute("CREATE INDEX days ON t (date(b))")
            database.execute("INSERT INTO t (a) VALUES (strftime('utc %H', '10:00', ?))", ["utc"])
            self.assertEqual(database.execute("SELECT * FROM t").fetchall(), [("utc 10", "1970-01-02 00:00:00")])

    def test_translations_are_compiled(self):
        root = self.folder({"a.po": CATALOG, "bad.po": "msgid what\nnext"})
        for flags, pear in (([], "pear"), (["-f"], "Birne")):
            self.assertEqual(translations.msgfmt(["msgfmt", *flags, "-o", root / "a.mo", root / "a.po"])[2], 0)
            found = gettext.GNUTranslations(io.BytesIO((root / "a.mo").read_bytes()))
            self.assertEqual((found.npgettext("shop", "apple", "apples", 2), found.gettext("pear")), ("Äpfel", pear))
        self.assertEqual(translations.msgfmt(["msgfmt", "-o", root / "bad.mo", root / "bad.po"])[2], 1)
