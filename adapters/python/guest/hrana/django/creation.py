"""The database of `manage.py test`. A server has one database, so the tests need a server of their own."""

from contextlib import closing

from django.core.management import CommandError
from django.db.backends.base.creation import BaseDatabaseCreation

import hrana

from ..rebuilds import quoted

# The `application_id` of a database that tests have created. No other one is ever emptied.
MARK = int.from_bytes(b"test", "big")
OBJECTS = "SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'"


class DatabaseCreation(BaseDatabaseCreation):  # type: ignore[misc]
    def _get_test_db_name(self) -> str:
        settings = self.connection.settings_dict
        if "://" not in str(settings["TEST"]["NAME"]):
            raise CommandError(
                f"tests need a database of their own: set DATABASES[{self.connection.alias!r}]['TEST']['NAME'] to the "
                "URL of a second sqlite service, or test with the engine django.db.backends.sqlite3"
            )
        return str(settings["TEST"]["NAME"])

    def _create_test_db(self, verbosity: int, autoclobber: bool, keepdb: bool = False) -> str:
        url = self._get_test_db_name()
        if url == self.connection.settings_dict["NAME"]:
            raise CommandError(f"the test database {url} is that of the application: use a second sqlite service")

        with closing(self._connect(url)) as database:
            if database.execute("PRAGMA application_id").fetchone() != (MARK,) and database.execute(OBJECTS).fetchall():
                raise CommandError(f"the test database {url} has tables that no test has created: use an empty one")
            if not keepdb:
                self._destroy_test_db(url, verbosity)
            database.execute(f"PRAGMA application_id = {MARK}")
        return url

    def _destroy_test_db(self, test_database_name: str, verbosity: int) -> None:
        with closing(self._connect(test_database_name)) as database:
            if database.execute("PRAGMA application_id").fetchone() != (MARK,):
                return
            database.execute("PRAGMA foreign_keys = OFF")
            database.execute("BEGIN IMMEDIATE")
            for kind, name in database.execute(OBJECTS).fetchall():
                database.execute(f"DROP {kind} IF EXISTS {quoted(name)}")
            database.execute("PRAGMA application_id = 0")
            database.commit()

    def _connect(self, url: str) -> hrana.Connection:
        return hrana.connect(url, token=self.connection.settings_dict["PASSWORD"], isolation_level=None)
