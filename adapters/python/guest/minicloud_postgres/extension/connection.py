"""`psycopg2.extensions.connection`."""

import importlib
from typing import Any

from ..wire import WireError
from ..wire import connection as states
from ..wire.cancel import Cancellation
from . import errors
from .casters import Caster
from .cursor import cursor
from .errors import OperationalError, ProgrammingError
from .info import ConnectionInfo, parse_dsn
from .large_object import lobject
from .link import POLL_READ, POLL_WRITE, READY, SETUP, Link, clean_name
from .transactions import SETTINGS, Transactions


class connection(Transactions):
    __module__ = "psycopg2.extensions"
    cursor_factory: Any = None
    dsn = ""
    # There is no structure that a library in C could use.
    pgconn_ptr = None

    closed = property(lambda self: self._link.closed)
    status = property(lambda self: self._link.phase)
    encoding = property(lambda self: self._link.encoding)
    async_ = property(lambda self: int(self._link.is_async))
    info = property(lambda self: ConnectionInfo(self))
    protocol_version = 3
    server_version = property(lambda self: self._link.server_version)

    def __new__(cls, *arguments: object, **options: object) -> Any:
        """Until `__init__` has run, the object is a closed connection."""
        self = super().__new__(cls)
        self._link = Link(self)
        return self

    def __init__(self, dsn: str, async_: object = False, **options: object) -> None:
        is_async = bool(options.pop("async", False) or async_)
        if options:
            raise TypeError(f"'{next(iter(options))}' is an invalid keyword argument for this function")

        self.notices: Any = []
        self.notifies: Any = []
        self.string_types: dict[int, Caster] = {}
        self.binary_types: dict[int, Caster] = {}
        self.dsn = without_password(dsn)
        self._settings = dict.fromkeys(SETTINGS)
        link = self._link
        link.text = dsn
        link.is_async = link.autocommit = is_async
        link.is_blocking = not is_async

        if is_async or link.wait_callback:
            link.start()
        else:
            link.connect_blocking()
        if not is_async and not link.closed:
            link.call_back()
        if link.closed:
            raise OperationalError(link.last_error.decode())
        if not is_async:
            link.set_up()

    def __repr__(self) -> str:
        return f"<connection object at 0x{id(self):x}; dsn: '{self.dsn}', closed: {self.closed}>"

    def __enter__(self) -> Any:
        self._link.require_open()
        if self._link.is_entered:
            raise ProgrammingError("the connection cannot be re-entered recursively")
        self._link.is_entered = True
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self._link.is_entered = False
        if kind is None:
            self.commit()
        else:
            self.rollback()

    def cursor(
        self, name: str | None = None, cursor_factory: Any = None, withhold: object = False, scrollable: object = None
    ) -> Any:
        self._link.require_open()
        if self._link.phase == SETUP:
            raise OperationalError("asynchronous connection attempt underway")
        if name is not None and self._link.is_async:
            raise ProgrammingError("asynchronous connections cannot produce named cursors")

        made = (cursor_factory or self.cursor_factory or cursor)(self, name)
        if not isinstance(made, cursor):
            raise TypeError("cursor factory must be subclass of psycopg2.extensions.cursor")
        if withhold:
            made.withhold = True
        if scrollable is not None:
            made.scrollable = bool(scrollable)
        return made

    def lobject(
        self, oid: int = 0, mode: str = "", new_oid: int = 0, new_file: str | None = None, lobject_factory: Any = None
    ) -> Any:
        made = (lobject_factory or lobject)(self, oid, mode, new_oid, new_file)
        if not isinstance(made, lobject):
            raise TypeError("lobject factory must be subclass of psycopg2.extensions.lobject")
        return made

    def close(self) -> None:
        self._link.close()
        self._link.was_closed, self._link.pending = True, None

    def reset(self) -> None:
        link = self._link
        link.require_blocking("reset")
        link.end(b"ROLLBACK")
        link.run(b"DISCARD ALL")
        link.mark += 1
        link.autocommit, link.modes, link.xid, link.phase = False, b"", None, READY
        self._settings = dict.fromkeys(SETTINGS)
        link.set_up()

    def set_client_encoding(self, encoding: str) -> None:
        link = self._link
        link.require_blocking("set_client_encoding")
        link.require_unprepared("set_client_encoding")
        if clean_name(encoding) != link.encoding:
            link.end(b"ROLLBACK")
            link.run(f"SET client_encoding = '{clean_name(encoding)}'".encode())
            link.read_encoding()

    def cancel(self) -> None:
        self._link.require_open()
        self._link.require_unprepared("cancel")
        if self._link.phase == SETUP:
            raise OperationalError("asynchronous connection attempt underway")
        try:
            Cancellation(self._link.startup).run()
        except WireError as error:
            raise OperationalError(str(error)) from None

    def poll(self) -> int:
        link = self._link
        link.require_open()
        if link.steps is not None:
            state = link.connect_poll()
            if state == states.POLL_FAILED:
                raise OperationalError(link.last_error.decode())
            if state != states.POLL_OK:
                return POLL_READ if state == states.POLL_READING else POLL_WRITE
            if link.is_async:
                link.set_up()
        return link.advance()

    def isexecuting(self) -> bool:
        return self._link.is_async and (self._link.phase == SETUP or self._link.pending is not None)

    def _open_info(self) -> Any:
        self._link.require_open()
        return ConnectionInfo(self)

    def fileno(self) -> int:
        return int(self._open_info().socket)

    def get_backend_pid(self) -> int:
        return int(self._open_info().backend_pid)

    def get_dsn_parameters(self) -> Any:
        return self._open_info().dsn_parameters

    def get_parameter_status(self, parameter: str) -> Any:
        return self._open_info().parameter_status(parameter)

    def get_transaction_status(self) -> int:
        return self._link.transaction_status

    def get_native_connection(self) -> None:
        raise errors.NotSupportedError("there is no native connection, because a task has no libpq")


for name, member in (errors.STANDARD | {"async": connection.async_}).items():
    setattr(connection, name, member)


def without_password(dsn: str) -> str:
    try:
        values = parse_dsn(dsn)
    except ProgrammingError:
        return ""
    if "password" not in values:
        return dsn
    return str(importlib.import_module("psycopg2.extensions").make_dsn(**values | {"password": "xxx"}))
