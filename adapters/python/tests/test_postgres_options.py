"""Connection strings, the meaning of `sslmode`, and quoting."""

import os
from unittest import mock

from minicloud_postgres.wire import WireError, conninfo, escaping, security, settings
from minicloud_postgres.wire.security import Encryption

from . import FolderTest


class OptionsTest(FolderTest):
    def setUp(self):
        self.home = self.folder({"ca.pem": "", ".pgpass": "other:*:*:*:no\ndb:5432:*:ann:a\\:b\n"})
        patch = mock.patch.dict(os.environ, {"HOME": str(self.home)}, clear=True)
        patch.start()
        self.addCleanup(patch.stop)

    def values(self, text):
        return settings.complete(conninfo.parse(text))

    def test_both_forms_of_a_connection_string(self):
        expected = {"user": "ann", "password": "it's a/b", "host": "db,::1", "port": "1,", "sslmode": "require"}
        self.assertEqual(conninfo.parse("postgres://ann:it's%20a%2Fb@db:1,[::1]?sslmode=require"), expected)
        text = r" user = ann password='it\'s a/b' host=db,::1 port=1, sslmode=require"
        self.assertEqual(conninfo.parse(text), expected)

    def test_a_bad_string_gets_one_line_without_the_password(self):
        for text in ("password='secret", "mysql://a:secret@b", "postgres://a:secret%@b", "postgres://:secret@[::1"):
            with self.subTest(text), self.assertRaises(WireError) as caught:
                conninfo.parse(text)
            self.assertNotRegex(str(caught.exception), "secret|\n")

    def test_the_string_comes_before_the_service_and_the_variables(self):
        (self.home / ".pg_service.conf").write_text("[shop]\nhost=db\nuser=bob\n[next]\nport=1\n")
        os.environ.update(PGHOST="elsewhere", PGSERVICE="shop", PGAPPNAME="web")
        values = self.values("user=ann")
        (server,) = settings.servers(values)
        self.assertEqual((server, values["dbname"], values["application_name"]), (("db", "", "5432"), "ann", "web"))
        self.assertEqual(settings.password(values, server), "a:b")

    def test_modes_that_demand_tls_never_try_plain_text(self):
        for text in ("sslmode=require", "sslrootcert=system", "sslmode=require sslrootcert=missing.pem"):
            self.assertEqual(security.attempts(self.values(text)), [Encryption.REQUIRED])

    def test_a_file_of_roots_counts_in_every_mode_and_the_name_only_in_one(self):
        def trust(text):
            return security.trust(self.values(text))

        file = f"sslrootcert='{self.home}/ca.pem'"
        self.assertIsNone(trust("sslrootcert=system"))
        self.assertIsNone(trust("sslmode=require sslrootcert=missing.pem").authorities)
        for mode in ("prefer", "require", "verify-ca", "verify-full"):
            self.assertIsNotNone(trust(f"sslmode={mode} {file}").authorities)
            self.assertEqual(trust(f"sslmode={mode} {file}").checks_name, mode == "verify-full")

        self.assertRaisesRegex(WireError, "does not exist", trust, "sslmode=verify-ca")
        self.assertRaisesRegex(WireError, "could not read", trust, f"sslmode=require sslrootcert='{self.home}'")

    def test_what_the_node_cannot_check_is_refused(self):
        file = f"'{self.home}/ca.pem'"
        for text, message in [
            ("sslmode=prefer sslrootcert=system", "weak sslmode"),
            (f"sslcert={file}", "client certificates"),
            (f"sslcrl={file}", "revocation"),
            ("channel_binding=require", "not supported: remove it"),
            ("ssl_min_protocol_version=TLSv1.3", "not supported"),
        ]:
            with self.subTest(text), self.assertRaisesRegex(WireError, message):
                security.attempts(self.values(text))

    def test_quoting_follows_the_settings_of_the_server(self):
        self.assertEqual(escaping.string(b"'\\", {escaping.STANDARD: b"on"}), b"''\\")
        self.assertEqual(escaping.string(b"'\\", {escaping.STANDARD: b"off"}), b"''\\\\")

        with mock.patch.dict(escaping.without_connection, {escaping.STANDARD: b"on"}):
            self.assertEqual(escaping.bytea(b"\0a'\\", escaping.without_connection), b"\\000a''\\\\")

        # The second byte of this character is that of a backslash.
        table, japanese = "表".encode("cp932"), {b"client_encoding": b"SJIS"}
        self.assertEqual(escaping.literal(table + b"\\", japanese), b" E'" + table + b"\\\\'")
        self.assertRaises(WireError, escaping.literal, table[:1] + b"'", japanese)
