"""The database drivers that come only as source in C. Their wheel here requires a driver that works."""

from .errors import progress
from .releases import Release

REPLACED = ("mysqlclient", "psycopg2")
MYSQLDB = b'''"""Written by minicloud."""
import pymysql

pymysql.install_as_MySQLdb()
'''


def replacement(release: Release, info: str, metadata: bytes) -> dict[str, bytes]:
    """Returns the files of the wheel."""
    if release.name == "psycopg2":
        # The project can pin an older psycopg2-binary than the newest psycopg2, which another package has asked for.
        return {f"{info}/METADATA": metadata + f"Requires-Dist: psycopg2-binary<={release.version}\n".encode()}

    progress("PyMySQL takes the place of mysqlclient, which needs native code")
    return {f"{info}/METADATA": metadata + b"Requires-Dist: pymysql\n", "MySQLdb/__init__.py": MYSQLDB}
