"""Tests the driver `hrana` natively against a running `sqlite` service: check_hrana.py URL [TOKEN]."""

import contextlib
import datetime
import socket
import sqlite3
import sys
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "adapters/python/guest"))

import hrana

URL, TOKEN = (*sys.argv[1:], None)[:2]

FAMILY = """CREATE TABLE parent (id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1);
CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE); INSERT INTO child VALUES (1)"""
REBUILD = [
    "CREATE TABLE rebuilt (id INTEGER PRIMARY KEY)",
    "INSERT INTO rebuilt SELECT * FROM parent",
    "DROP TABLE parent",
    "ALTER TABLE rebuilt RENAME TO parent",
]
ALEMBIC_REBUILD = [step.replace("rebuilt", "_alembic_tmp_parent") for step in REBUILD]


def run_as_alembic(database, steps):
    """Runs and commits the steps as a module of that package."""
    with mock.patch.dict(sys.modules, alembic=mock.Mock()), mock.patch.dict(globals(), __name__="alembic.runtime"):
        for step in steps:
            database.execute(step)
        database.commit()


class DriverTest(unittest.TestCase):
    def connect(self, **options):
        connection = hrana.connect(URL, token=TOKEN, **options)
        self.addCleanup(connection.close)
        return connection

    def setUp(self):
        self.database = self.connect()
        self.database.executescript(
            "DROP TABLE IF EXISTS driver_children; DROP TABLE IF EXISTS driver;"
            "CREATE TABLE driver (id INTEGER PRIMARY KEY, value UNIQUE);"
            "CREATE TABLE driver_children (parent REFERENCES driver)"
        )

    def insert(self, value):
        return self.database.execute("/* a comment */ INSERT INTO driver (value) VALUES (?)", [value])

    def committed(self):
        return [value for (value,) in self.connect().execute("SELECT value FROM driver ORDER BY id")]

    @contextlib.contextmanager
    def round_trips(self, count):
        with mock.patch.object(hrana.transport, "post", wraps=hrana.transport.post) as post:
            yield
        self.assertEqual(post.call_count, count)

    def test_queries_share_a_socket_until_it_is_closed(self):
        with mock.patch("socket.create_connection", wraps=socket.create_connection) as connect:
            with mock.patch.object(hrana.transport, "IDLE_SECONDS_MAX", 3600):
                for _ in range(3):
                    self.assertEqual(self.committed(), [])
            self.assertEqual(connect.call_count, 0)

            for kept in hrana.transport.idle.values():
                for connection, _ in kept:
                    connection.sock.shutdown(socket.SHUT_RDWR)
            self.assertEqual(self.committed(), [])
            self.assertEqual(connect.call_count, 1)

    def test_values(self):
        values = [None, 0, 2**63 - 1, -(2**63), 1.0, 0.1, 1e300, "", "ä\0'😀", b"", b"a", b"ab", bytes(range(256))]
        found = self.database.execute(f"SELECT {','.join('?' * len(values))}", values).fetchone()
        self.assertEqual([(type(value), value) for value in found], [(type(value), value) for value in values])

        named = {"a": True, "ab": datetime.date(2024, 1, 2), "unused": object()}
        self.assertEqual(self.database.execute("SELECT :ab, :a", named).fetchall(), [("2024-01-02", 1)])

    def test_cursor(self):
        self.assertEqual(self.insert("a").lastrowid, 1)
        many = self.database.executemany("INSERT INTO driver (value) VALUES (?)", ([n] for n in range(1200)))
        self.assertEqual(many.rowcount, 1200)

        self.database.row_factory = hrana.Row
        cursor = self.database.execute("SELECT id, value FROM driver WHERE id < 5")
        self.assertEqual([column[0] for column in cursor.description], ["id", "value"])
        self.assertEqual(dict(cursor.fetchone()), {"id": 1, "value": "a"})
        self.assertEqual((len(cursor.fetchmany(2)), cursor.fetchall(), cursor.fetchone()), (2, [(4, 2)], None))

    def test_transactions(self):
        self.insert("rolled back")
        self.assertEqual((self.database.in_transaction, self.committed()), (True, []))
        self.database.rollback()

        with self.database:
            self.insert("kept")
            self.database.execute("SAVEPOINT inner")
            self.insert("undone")
            self.database.execute("ROLLBACK TO inner")
            self.assertRaises(hrana.IntegrityError, self.insert, "kept")
        self.assertEqual(self.committed(), ["kept"])

    def test_a_forgotten_transaction_ends(self):
        with self.round_trips(2):
            hrana.connect(URL, token=TOKEN).execute("INSERT INTO driver (value) VALUES (1)")
        self.assertEqual(self.committed(), [])

    def test_round_trips(self):
        with self.round_trips(1):
            self.database.execute("SELECT 1")
            self.database.rollback()
        with self.round_trips(2), self.database:
            self.insert(1)
        with self.round_trips(1), contextlib.closing(self.connect(isolation_level=None)) as database:
            database.execute("INSERT INTO driver (value) VALUES (2)")
        self.assertEqual(self.committed(), [1, 2])

    def test_a_lost_transaction_cannot_be_committed_in_part(self):
        def lose_response(*arguments):
            post(*arguments)
            raise ConnectionResetError

        post = hrana.transport.post
        self.database.execute("BEGIN")
        with mock.patch.object(hrana.transport, "post", lose_response):
            self.assertRaises(hrana.OperationalError, self.database.execute, "SELECT 1")

        self.assertRaises(hrana.OperationalError, self.insert, 1)
        self.assertRaises(hrana.OperationalError, self.database.commit)
        self.database.rollback()
        with self.database:
            self.insert(2)
        self.assertEqual(self.committed(), [2])

    def test_settings_and_temporary_tables_last(self):
        orphan = "INSERT INTO driver_children VALUES (7)"
        self.database.execute("PRAGMA foreign_keys = OFF")
        with self.database:
            self.database.execute(orphan)
        self.database.execute("PRAGMA foreign_keys = ON")
        self.assertRaises(hrana.IntegrityError, self.database.execute, orphan)
        self.database.rollback()

        self.database.execute("CREATE TEMP TABLE scratch AS SELECT 1")
        self.assertEqual(self.database.execute("SELECT * FROM scratch").fetchall(), [(1,)])

    def assert_like_sqlite3(self, steps, **options):
        """A step with a semicolon is a script."""

        def results(database):
            database.executescript("DROP TABLE IF EXISTS child; DROP TABLE IF EXISTS parent")
            for step in steps:
                if ";" in step:
                    database.executescript(step)
                elif step == "commit":
                    database.commit()
                else:
                    cursor = database.execute(step)
                    names = [column[0] for column in cursor.description or ()]
                    yield step, names, cursor.fetchall(), database.in_transaction
            database.close()

        expected = list(results(sqlite3.connect(":memory:", **options)))
        self.assertEqual(list(results(self.connect(**options))), expected)

    def test_foreign_keys_can_be_switched_between_transactions(self):
        self.assert_like_sqlite3(
            [
                "PRAGMA foreign_keys = OFF",
                FAMILY,
                *REBUILD,
                "PRAGMA foreign_keys = ON",
                "commit",
                "INSERT OR REPLACE INTO parent VALUES (1)",
                "SELECT * FROM child",
                "PRAGMA foreign_keys = ON; PRAGMA recursive_triggers = ON; SELECT ';'",
                "PRAGMA recursive_triggers",
                "DELETE FROM parent",
                "SELECT * FROM child",
            ]
        )

    def family(self):
        """Returns a connection to a parent with one child."""
        database = self.connect()
        database.executescript(f"DROP TABLE IF EXISTS child; DROP TABLE IF EXISTS parent; {FAMILY}")
        database.execute("DROP TABLE IF EXISTS rebuilt")
        return database

    def children(self):
        return self.connect().execute("SELECT count(*) FROM child").fetchone()[0]

    def test_foreign_keys_are_on_except_for_alembic(self):
        for prelude in ("SELECT 1", "CREATE TEMP TABLE scratch (id)"):
            database = self.family()
            database.execute(prelude)
            run_as_alembic(database, ["UPDATE child SET id = 1", *ALEMBIC_REBUILD])
            self.assertEqual(self.children(), 1)

            self.assertRaises(hrana.IntegrityError, database.execute, "INSERT INTO child VALUES (7)")
            with database:
                database.execute("DELETE FROM parent")
            self.assertEqual(self.children(), 0)

    def test_alembic_is_refused_at_once_with_foreign_keys(self):
        for prelude in ("PRAGMA foreign_keys = ON", "UPDATE child SET id = 1"):
            database = self.family()
            database.execute(prelude)
            with self.assertRaisesRegex(hrana.OperationalError, "rows of child .* foreign_keys = OFF"):
                run_as_alembic(database, ALEMBIC_REBUILD[:1])
            database.rollback()

    def test_a_rebuild_that_would_delete_children_is_refused(self):
        database = self.family()
        with self.assertRaisesRegex(hrana.OperationalError, "rows of child"), database:
            for step in REBUILD:
                database.execute(step)
        self.assertEqual(self.children(), 1)

        for script in [
            ";".join(REBUILD),
            f"BEGIN; PRAGMA foreign_keys = OFF; {';'.join(REBUILD)}; COMMIT",
            "ALTER TABLE Parent RENAME TO [o d]; CREATE TABLE rebuilt AS SELECT * FROM `o d`; DROP TABLE main.'o d'",
        ]:
            database = self.family()
            self.assertRaisesRegex(hrana.OperationalError, "rows of child", database.executescript, script)
            self.assertRaisesRegex(hrana.OperationalError, "no such table", database.execute, "SELECT * FROM rebuilt")

        database.executescript(f"PRAGMA foreign_keys = OFF; BEGIN; {';'.join(REBUILD)}; COMMIT")
        self.assertEqual(self.children(), 1)
        self.family().execute("DROP TABLE parent")
        self.assertEqual(self.children(), 0)

    def test_the_last_change_outlasts_its_transaction(self):
        counters = "SELECT last_insert_rowid(), 1 + Changes( ), 'changes()'"
        steps = [
            "CREATE TABLE parent (id INTEGER PRIMARY KEY); CREATE TABLE child (id); INSERT INTO parent VALUES (4)",
            counters,
            "INSERT INTO parent VALUES (6), (7)",
            "commit",
            counters,
            "INSERT INTO child VALUES (last_insert_rowid()), (last_insert_rowid())",
            "commit",
            "UPDATE child SET id = 0 WHERE 0",
            counters,
            "INSERT INTO child VALUES (last_insert_rowid()); CREATE TEMP TABLE scratch AS SELECT 5",
            "WITH words(word) AS (SELECT 'delete') SELECT * FROM words, child, scratch",
        ]
        for level in ("", None):
            self.assert_like_sqlite3(steps, isolation_level=level)

        with self.database:
            self.insert(1)
        self.assertRaisesRegex(hrana.NotSupportedError, "lastrowid", self.database.execute, "SELECT total_changes()")

    def test_many_large_values(self):
        rows = ([number.to_bytes(2, "big") * 15_000] for number in range(500))
        self.assertEqual(self.database.executemany("INSERT INTO driver (value) VALUES (?)", rows).rowcount, 500)

    def test_regexp_and_the_names_of_errors(self):
        self.insert("tea")
        self.assertEqual(self.database.execute("SELECT value REGEXP '^t.a$' FROM driver").fetchall(), [(1,)])
        with self.assertRaises(hrana.IntegrityError) as raised:
            self.insert("tea")
        self.assertEqual(raised.exception.sqlite_errorname, "SQLITE_CONSTRAINT_UNIQUE")

    def test_errors(self):
        for kind, sql, parameters in [
            (hrana.OperationalError, "SELECT * FROM missing", []),
            (hrana.OperationalError, "SELEC", []),
            (hrana.ProgrammingError, "SELECT 1; SELECT 2", []),
            (hrana.ProgrammingError, "SELECT ?", []),
            (hrana.ProgrammingError, "SELECT ?", [object()]),
            (hrana.DataError, "SELECT ?", [2**63]),
            (hrana.DataError, "SELECT ?", ["\ud800"]),
        ]:
            with self.subTest(sql):
                self.assertRaises(kind, self.database.execute, sql, parameters)

        self.assertRaises(hrana.InterfaceError, hrana.connect, "db")
        if TOKEN:
            self.assertRaisesRegex(hrana.OperationalError, "check the token", hrana.connect(URL).execute, "SELECT 1")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
