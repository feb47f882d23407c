"""The methods of a `connection` that set up and end transactions, also in two phases."""

from typing import Any

from .cursor import cursor
from .errors import ProgrammingError
from .link import BEGIN, PREPARED, READY, Link
from .records import Xid

AUTOCOMMIT = 0
LEVELS = {1: "READ COMMITTED", 2: "REPEATABLE READ", 3: "SERIALIZABLE", 4: "READ UNCOMMITTED"}
# For each setting: its variable on the server, and the words after BEGIN for each value.
SETTINGS: dict[str, tuple[str, dict[Any, str]]] = {
    "isolation_level": ("isolation", {level: f"ISOLATION LEVEL {name}" for level, name in LEVELS.items()}),
    "readonly": ("read_only", {True: "READ ONLY", False: "READ WRITE"}),
    "deferrable": ("deferrable", {True: "DEFERRABLE", False: "NOT DEFERRABLE"}),
}


def setting(name: str) -> Any:
    return property(lambda self: self._settings[name], lambda self, value: self._configure({name: value}, None))


class Transactions:
    _link: Link
    # `None` stands for the default of the server.
    _settings: dict[str, int | None]

    isolation_level = setting("isolation_level")
    readonly = setting("readonly")
    deferrable = setting("deferrable")
    autocommit = property(lambda self: self._link.autocommit, lambda self, value: self._configure({}, bool(value)))

    def set_session(
        self, isolation_level: object = None, readonly: object = None, deferrable: object = None, autocommit: Any = None
    ) -> None:
        given = zip(SETTINGS, (isolation_level, readonly, deferrable), strict=True)
        changes = {name: value for name, value in given if value is not None}
        self._configure(changes, None if autocommit is None else bool(autocommit))

    def set_isolation_level(self, level: int | None) -> None:
        self._link.require_blocking("set_isolation_level")
        self._link.require_unprepared("set_isolation_level")
        if level not in (None, AUTOCOMMIT, *LEVELS):
            raise ValueError("isolation level must be between 0 and 4")
        self._link.end(b"ROLLBACK")
        self._configure({} if level == AUTOCOMMIT else {"isolation_level": level}, level == AUTOCOMMIT)

    def _configure(self, given: dict[str, object], autocommit: bool | None) -> None:
        link = self._link
        link.require_idle("set_session")
        changes = {name: parse_setting(name, value) for name, value in given.items()}
        autocommit = link.autocommit if autocommit is None else autocommit

        # Without BEGIN, only the defaults of the session can carry the settings.
        defaults = changes if autocommit else {}
        if link.autocommit and not autocommit:
            defaults = {name: None for name, value in self._settings.items() if value is not None}
        for name, value in defaults.items():
            text = "DEFAULT" if value is None else str(value) if isinstance(value, bool) else f"'{LEVELS[value]}'"
            link.run(f"SET default_transaction_{SETTINGS[name][0]} TO {text}".encode())

        self._settings |= changes
        words = [f" {SETTINGS[name][1][value]}" for name, value in self._settings.items() if value is not None]
        link.autocommit, link.modes = autocommit, "".join(words).encode()

    def commit(self) -> None:
        self._end("commit")

    def rollback(self) -> None:
        self._end("rollback")

    def _end(self, method: str) -> None:
        self._link.require_blocking(method)
        if self._link.xid is not None:
            raise ProgrammingError(f"{method} cannot be used during a two-phase transaction")
        self._link.end(method.upper().encode())

    def xid(self, format_id: int, gtrid: str, bqual: str) -> Xid:
        self._link.require_open()
        return Xid(format_id, gtrid, bqual)

    def tpc_begin(self, xid: Xid | str) -> None:
        self._link.require_idle("tpc_begin")
        xid = xid if isinstance(xid, Xid) else Xid.from_string(xid)
        if self._link.autocommit:
            raise ProgrammingError("tpc_begin can't be called in autocommit mode")
        self._link.begin()
        self._link.xid = xid

    def tpc_prepare(self) -> None:
        link = self._link
        link.require_blocking("tpc_prepare")
        link.require_unprepared("tpc_prepare")
        if link.xid is None:
            raise ProgrammingError("prepare must be called inside a two-phase transaction")
        link.run(b"PREPARE TRANSACTION " + link.literal(str(link.xid)))
        link.phase = PREPARED
        link.mark += 1

    def tpc_commit(self, xid: Xid | str | None = None) -> None:
        self._end_prepared(b"COMMIT", xid)

    def tpc_rollback(self, xid: Xid | str | None = None) -> None:
        self._end_prepared(b"ROLLBACK", xid)

    def _end_prepared(self, command: bytes, xid: Xid | str | None) -> None:
        link = self._link
        link.require_blocking("tpc_commit/tpc_rollback")
        if xid is not None:
            link.require_idle("tpc_commit/tpc_rollback with a xid")
            xid = xid if isinstance(xid, Xid) else Xid.from_string(xid)
        elif link.xid is None:
            raise ProgrammingError(
                "tpc_commit/tpc_rollback with no parameter must be called in a two-phase transaction"
            )

        if link.phase == BEGIN:
            link.end(command)
        else:
            link.run(command + b" PREPARED " + link.literal(str(xid or link.xid)))
        link.phase, link.xid = READY, None

    def tpc_recover(self: Any) -> list[Xid]:
        self._link.require_blocking("tpc_recover")
        self._link.require_unprepared("tpc_recover")

        was_idle, reader = self._link.phase == READY, cursor(self)
        reader.execute("SELECT gid, prepared, owner, database FROM pg_prepared_xacts")
        found = []
        for name, *details in reader.fetchall():
            found.append(xid := Xid.from_string(name))
            xid.prepared, xid.owner, xid.database = details
        if was_idle:
            self._link.end(b"ROLLBACK")
        return found


def parse_setting(name: str, value: object) -> int | None:
    text = value.decode() if isinstance(value, bytes) else value
    if text is None or (isinstance(text, str) and text.lower() == "default"):
        return None
    if name != "isolation_level":
        if isinstance(text, str):
            raise ValueError(f"the only string accepted is 'default'; got {text}")
        return bool(value)

    for level, words in LEVELS.items():
        if (text.upper() if isinstance(text, str) else text) in (level, words):
            return level
    raise ValueError(f"bad value for isolation_level: {value!r}")
