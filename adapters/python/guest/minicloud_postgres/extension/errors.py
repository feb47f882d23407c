"""The exceptions of psycopg2. It adds one class for each SQLSTATE to the module `psycopg2.errors`."""

import importlib
from typing import Any

from ..wire.results import Result

DIAGNOSTICS = {
    "column_name": b"c",
    "constraint_name": b"n",
    "context": b"W",
    "datatype_name": b"d",
    "internal_position": b"p",
    "internal_query": b"q",
    "message_detail": b"D",
    "message_hint": b"H",
    "message_primary": b"M",
    "schema_name": b"s",
    "severity": b"S",
    "severity_nonlocalized": b"V",
    "source_file": b"F",
    "source_function": b"R",
    "source_line": b"L",
    "sqlstate": b"C",
    "statement_position": b"P",
    "table_name": b"t",
}


class Error(Exception):
    __module__ = "psycopg2"
    pgerror: str | None = None
    pgcode: str | None = None
    cursor: Any = None
    _fields: dict[bytes, str] | None = None

    @property
    def diag(self) -> "Diagnostics":
        return Diagnostics(self)

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), self.args, {name: value for name, value in vars(self).items() if name != "cursor"}


class Diagnostics:
    def __init__(self, error: Error) -> None:
        if not isinstance(error, Error):
            raise TypeError("The argument must be a psycopg2.Error")
        self._error = error
        vars(self).update({name: (error._fields or {}).get(letter) for name, letter in DIAGNOSTICS.items()})


def derive(name: str, base: type[Exception], module: str = "psycopg2") -> Any:
    return type(name, (base,), {"__module__": module})


InterfaceError: type[Error] = derive("InterfaceError", Error)
DatabaseError: type[Error] = derive("DatabaseError", Error)
DataError: type[Error] = derive("DataError", DatabaseError)
IntegrityError: type[Error] = derive("IntegrityError", DatabaseError)
InternalError: type[Error] = derive("InternalError", DatabaseError)
NotSupportedError: type[Error] = derive("NotSupportedError", DatabaseError)
OperationalError: type[Error] = derive("OperationalError", DatabaseError)
ProgrammingError: type[Error] = derive("ProgrammingError", DatabaseError)
QueryCanceledError: type[Error] = derive("QueryCanceledError", OperationalError, "psycopg2.extensions")
TransactionRollbackError: type[Error] = derive("TransactionRollbackError", OperationalError, "psycopg2.extensions")

BASIC: list[type[Exception]] = [Error, *Error.__subclasses__(), *DatabaseError.__subclasses__()]
STANDARD = {kind.__name__: kind for kind in BASIC}
STANDARD["Warning"] = derive("Warning", Exception)
CLASSES = STANDARD | {"QueryCanceledError": QueryCanceledError, "TransactionRollbackError": TransactionRollbackError}

# The beginnings of the codes that belong to each class. The first match counts.
FAMILIES = {
    QueryCanceledError: ("57014",),
    TransactionRollbackError: ("40",),
    NotSupportedError: ("0A",),
    DataError: ("22",),
    IntegrityError: ("23",),
    ProgrammingError: ("20", "21", "3D", "3F", "42", "44"),
    InternalError: ("24", "25", "2B", "2D", "2F", "38", "39", "3B", "F", "P", "X"),
    OperationalError: ("08", "26", "27", "28", "34", "5", "H"),
}

sqlstate_errors: dict[str, type[Error]] = {}


def family(code: str) -> type[Error]:
    return next((kind for kind, starts in FAMILIES.items() if code.startswith(starts)), DatabaseError)


def class_for(result: Result) -> type[Error]:
    code = result.fields.get(b"C", b"").decode("ascii", "replace")
    return sqlstate_errors.get(code) or family(code)


def from_result(kind: type[Error], result: Result, codec: str) -> Error:
    text = result.error_message.decode(codec, "replace")
    error = kind(text.removeprefix("ERROR:  ").removeprefix("FATAL:  "))
    error._fields = {letter: value.decode(codec, "replace") for letter, value in result.fields.items()}
    error.pgerror, error.pgcode = text, error._fields.get(b"C")
    return error


def define_classes() -> None:
    """The names follow from the constants in `psycopg2.errorcodes`. Codes for success and warnings have no class."""
    module = vars(importlib.import_module("psycopg2.errors"))
    module.update(CLASSES)
    for constant, code in vars(importlib.import_module("psycopg2.errorcodes")).items():
        if constant.isupper() and isinstance(code, str) and len(code) == 5 and not code.startswith(("00", "01")):
            name = constant.title().replace("_", "")
            name += "_" if name in CLASSES else "Ext" if code in ("38002", "38003", "38004", "39004") else ""
            module[name] = sqlstate_errors[code] = derive(name, family(code), "psycopg2.errors")


define_classes()
