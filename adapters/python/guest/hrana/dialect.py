"""The dialect of SQLAlchemy for URLs such as `sqlite+hrana://db` and `sqlite+hrana://:TOKEN@host?tls=true`."""

from typing import Any

from sqlalchemy import exc, pool, util
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite

import hrana

from .errors import ConnectionLost


class HranaDialect(SQLiteDialect_pysqlite):  # type: ignore[misc]
    driver = "hrana"
    supports_statement_cache = True

    @classmethod
    def import_dbapi(cls) -> Any:
        return hrana

    # The name in SQLAlchemy 1.4.
    dbapi = import_dbapi

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        return pool.QueuePool

    def create_connect_args(self, url: Any) -> tuple[list[str], dict[str, Any]]:
        if not url.host or set(url.query) - {"tls", "timeout"}:
            raise exc.ArgumentError(
                "invalid database URL: use sqlite+hrana://[:TOKEN@]HOST[:PORT][?tls=true&timeout=60]"
            )

        scheme = "https" if util.asbool(url.query.get("tls", False)) else "http"
        host = f"[{url.host}]" if ":" in url.host else url.host
        port = f":{url.port}" if url.port else ""
        options = {"token": url.password}
        if "timeout" in url.query:
            options["timeout"] = float(url.query["timeout"])
        return [f"{scheme}://{host}{port}/{url.database or ''}"], options

    def on_connect(self) -> None:
        """Registers no functions, because the server cannot call Python. It has `regexp` and `floor` itself."""

    def get_default_isolation_level(self, connection: Any) -> str:
        """Saves a round trip in each new instance."""
        return "SERIALIZABLE"

    def set_isolation_level(self, connection: Any, level: str) -> None:
        """Sends nothing: `READ UNCOMMITTED` has an effect only between connections that share a cache."""
        connection.isolation_level = None if level == "AUTOCOMMIT" else ""

    def is_disconnect(self, error: Exception, connection: Any, cursor: Any) -> bool:
        return isinstance(error, ConnectionLost) or bool(super().is_disconnect(error, connection, cursor))
