"""Takes the place of `psycopg2._psycopg`, with the behaviour that the manual of psycopg2 2.9 describes.

Applications derive classes from `connection` and `cursor`, and add attributes of their own. So these two keep their
state in a `Link` and a `Statement`, and their methods do not call each other unless the manual says so.
"""

from ..wire import LIBPQ_VERSION
from . import builtin_types, errors, functions
from .casters import binary_types, new_array_type, new_type, register_type, string_types
from .connection import connection
from .cursor import cursor
from .date_adapters import (
    Date,
    DateFromPy,
    DateFromTicks,
    IntervalFromPy,
    Time,
    TimeFromPy,
    TimeFromTicks,
    Timestamp,
    TimestampFromPy,
    TimestampFromTicks,
)
from .errors import Diagnostics, sqlstate_errors
from .functions import (
    ReplicationConnection,
    ReplicationCursor,
    ReplicationMessage,
    encrypt_password,
    get_wait_callback,
    libpq_version,
    quote_ident,
    set_wait_callback,
)
from .info import ConnectionInfo, parse_dsn
from .large_object import lobject
from .link import encodings
from .quoting import AsIs, Binary, Boolean, Decimal, Float, Int, ISQLQuote, List, QuotedString, adapt, adapters
from .records import Column, Notify, Xid

__all__ = ["AsIs", "Binary", "Boolean", "Decimal", "Float", "ISQLQuote", "Int", "List", "QuotedString", "adapt"]
__all__ += ["Date", "DateFromPy", "DateFromTicks", "IntervalFromPy", "Time", "TimeFromPy", "TimeFromTicks"]
__all__ += ["Timestamp", "TimestampFromPy", "TimestampFromTicks", "adapters", "encodings", "sqlstate_errors"]
__all__ += ["binary_types", "new_array_type", "new_type", "register_type", "string_types"]
__all__ += ["Column", "ConnectionInfo", "Diagnostics", "Notify", "Xid", "connection", "cursor", "lobject"]
__all__ += ["encrypt_password", "get_wait_callback", "libpq_version", "parse_dsn", "quote_ident", "set_wait_callback"]
__all__ += ["ReplicationConnection", "ReplicationCursor", "ReplicationMessage"]
__all__ += ["REPLICATION_LOGICAL", "REPLICATION_PHYSICAL", "__libpq_version__", "_connect"]
__all__ += ["apilevel", "paramstyle", "threadsafety"]
__all__.extend(builtin_types.TYPES | errors.CLASSES)

globals().update(builtin_types.TYPES | errors.CLASSES)
_connect = functions.connect

__libpq_version__ = LIBPQ_VERSION
apilevel, paramstyle, threadsafety = "2.0", "pyformat", 2
REPLICATION_PHYSICAL, REPLICATION_LOGICAL = 12345678, 87654321
