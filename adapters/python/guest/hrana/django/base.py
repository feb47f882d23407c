"""The connection. Django finds the backend by the names of this module and of `DatabaseWrapper`."""

import functools
import sqlite3
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError
from django.db.backends.sqlite3 import base, client, features, operations
from django.utils.asyncio import async_unsafe

import hrana

from ..stream import pipeline_url
from .creation import DatabaseCreation
from .cursor import Cursor, adapted
from .sql import literal

OPTIONS = ("init_command", "timeout", "transaction_mode")
TRANSACTION_MODES = ("DEFERRED", "EXCLUSIVE", "IMMEDIATE")
LIMITS = {sqlite3.SQLITE_LIMIT_VARIABLE_NUMBER: 32766, sqlite3.SQLITE_LIMIT_COLUMN: 2000}

REFERRING_TABLES = """WITH found(name) AS (
SELECT %s UNION SELECT child.name FROM found, sqlite_master AS child, pragma_foreign_key_list(child.name) AS link
WHERE child.type = 'table' AND link."table" = found.name COLLATE NOCASE) SELECT name FROM found"""


class Connection(hrana.Connection):
    def getlimit(self, category: int) -> int:
        """Django chooses the size of its batches with this method of `sqlite3`."""
        return LIMITS[category]


class DatabaseFeatures(features.DatabaseFeatures):  # type: ignore[misc]
    can_clone_databases = False
    test_db_allows_multiple_connections = True
    # Django would find out in a transaction, which takes the write lock.
    supports_json_field = True


class DatabaseOperations(operations.DatabaseOperations):  # type: ignore[misc]
    def _quote_params_for_last_executed_query(self, params: Any) -> tuple[str, ...]:
        """Saves a request for each statement that Django logs."""
        return tuple(literal(adapted(value)) for value in params)

    def _references_graph(self, table: str) -> list[str]:
        """Django's own query has a computed pattern, which `rewrite` refuses."""
        with self.connection.cursor() as cursor:
            return [name for (name,) in cursor.execute(REFERRING_TABLES, [table])]


class DatabaseClient(client.DatabaseClient):  # type: ignore[misc]
    def runshell(self, parameters: list[str]) -> None:
        raise CommandError("dbshell is not supported: use 'minicloud sql SERVICE'")


class DatabaseWrapper(base.DatabaseWrapper):  # type: ignore[misc]
    Database = hrana
    client_class = DatabaseClient
    creation_class = DatabaseCreation
    features_class = DatabaseFeatures
    ops_class = DatabaseOperations

    def get_connection_params(self) -> dict[str, Any]:
        settings, options = self.settings_dict, self.settings_dict["OPTIONS"]
        invalid = functools.partial(invalid_setting, self.alias)
        try:
            pipeline_url(str(settings["NAME"]))
        except hrana.InterfaceError:
            raise invalid("NAME", "use a URL such as http://db, and put a token into PASSWORD") from None
        for name in ("HOST", "PORT"):
            if settings[name]:
                raise invalid(name, "remove it, and put the whole URL into NAME")
        if unknown := sorted(set(options) - set(OPTIONS)):
            raise invalid(f"option {unknown[0]}", f"use only {', '.join(OPTIONS)}")

        # A deferred transaction that reads and then writes fails at once if another replica has written in between.
        self.transaction_mode = str(options.get("transaction_mode") or "IMMEDIATE").upper()
        if self.transaction_mode not in TRANSACTION_MODES:
            raise invalid("option transaction_mode", f"use one of {', '.join(TRANSACTION_MODES)}")

        timeout = {"timeout": options["timeout"]} if "timeout" in options else {}
        return {"url": settings["NAME"], "token": settings["PASSWORD"], **timeout}

    @async_unsafe  # type: ignore[untyped-decorator]
    def get_new_connection(self, conn_params: dict[str, Any]) -> Connection:
        connection = Connection(**conn_params)
        for command in self.settings_dict["OPTIONS"].get("init_command", "").split(";"):
            connection.execute(command)
        return connection

    def create_cursor(self, name: str | None = None) -> Cursor:
        return Cursor(self)

    def is_in_memory_db(self) -> bool:
        return False

    def _set_autocommit(self, autocommit: bool) -> None:
        # `sqlite3` commits when its isolation level becomes `None`.
        if autocommit:
            with self.wrap_database_errors:
                self.connection.commit()
        super()._set_autocommit(autocommit)

    def _start_transaction_under_autocommit(self) -> None:
        self.cursor().execute(f"BEGIN {self.transaction_mode}")


def invalid_setting(alias: str, name: str, remedy: str) -> Exception:
    error: Exception = ImproperlyConfigured(f"invalid {name} in DATABASES[{alias!r}]: {remedy}")
    return error
