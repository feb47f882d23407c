"""Takes the place of `psycopg.pq.pq_ctypes`. `psycopg.pq.abc` describes the classes."""

from ..wire import LIBPQ_VERSION
from ..wire.results import Result as PGresult
from .cancel import PGcancel, PGcancelConn
from .connection import PGconn
from .texts import Conninfo, Escaping

__all__ = ["Conninfo", "Escaping", "PGcancel", "PGcancelConn", "PGconn", "PGresult"]
__all__ += ["__build_version__", "__impl__", "version"]

# Any other name makes psycopg look for its extension.
__impl__ = "python"
__build_version__ = LIBPQ_VERSION


def version() -> int:
    return LIBPQ_VERSION
