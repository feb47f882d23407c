"""Taking a file out of WAL mode, compared with what SQLite reads from it."""

import shutil
import sqlite3
from contextlib import closing

from minicloud_runtime import wal

from . import FolderTest


class WalTest(FolderTest):
    def crashed(self):
        """Returns a copy of a database in use: an old log that is partly overwritten, and an open transaction."""
        live, copy = self.folder({}), self.folder({})
        with closing(sqlite3.connect(live / "a.db", isolation_level=None)) as database:
            database.executescript("PRAGMA journal_mode = WAL; PRAGMA cache_size = 1; CREATE TABLE t (n, data)")
            for number in range(60):
                database.execute("INSERT INTO t VALUES (?, randomblob(9000))", [number])
                if number == 45:
                    database.execute("PRAGMA wal_checkpoint(RESTART)")
            database.executescript("BEGIN; UPDATE t SET n = -1, data = randomblob(9000) WHERE n < 10")
            shutil.copytree(live, copy, dirs_exist_ok=True)
        return copy

    def rows(self, folder):
        with closing(sqlite3.connect(folder / "a.db")) as database:
            self.assertEqual(database.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
            return database.execute("SELECT * FROM t").fetchall()

    def test_all_commits_of_the_log_arrive(self):
        for kept_bytes in (None, 0, 20, 50_000):
            with self.subTest(kept_bytes):
                folder = self.crashed()
                log = folder / "a.db-wal"
                log.write_bytes(log.read_bytes()[:kept_bytes])
                (folder / "a.db-shm").unlink()
                reference = shutil.copytree(folder, folder.parent / "reference")

                self.assertTrue(wal.convert(str(folder / "a.db"), 1))
                self.assertEqual([path.name for path in folder.iterdir()], ["a.db"])
                self.assertFalse(wal.convert(str(folder / "a.db"), 1))
                self.assertEqual(self.rows(folder), self.rows(reference))
                self.assertEqual(len(self.rows(folder)) == 60, kept_bytes is None)

    def test_the_lock_of_another_instance_stays(self):
        folder = self.crashed()
        (folder / "a.db.lock").mkdir()
        self.assertRaises(TimeoutError, wal.convert, str(folder / "a.db"), 0)
        self.assertTrue((folder / "a.db.lock").is_dir())
