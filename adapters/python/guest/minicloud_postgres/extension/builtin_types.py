"""The typecasters that psycopg2 has from the start. The numbers are those of `pg_type`."""

from collections.abc import Callable
from decimal import Decimal
from typing import Any

from ..wire import escaping
from . import date_parsers
from .casters import Caster, Parser, codec_of, new_array_type, register_type
from .errors import InterfaceError

TEXT, TEXT_ARRAY = (19, 18, 25, 1042, 1043), (1002, 1003, 1009, 1014, 1015)


def text(cursor: Any) -> Parser:
    codec = codec_of(cursor)
    return bytes.decode if codec == "utf_8" else lambda data: data.decode(codec)


def fixed(parser: Parser) -> Callable[[Any], Parser]:
    return lambda cursor: parser


def zoned(parser: Callable[[bytes, date_parsers.Zones], object]) -> Callable[[Any], Parser]:
    def bind(cursor: Any) -> Parser:
        zones = getattr(cursor, "tzinfo_factory", None)
        return lambda data: parser(data, zones)

    return bind


def boolean(data: bytes) -> bool:
    if data[:1] not in (b"t", b"T", b"f", b"F"):
        raise InterfaceError(f"can't parse boolean: '{data.decode(errors='replace')}'")
    return data[:1] in b"tT"


# The name, the parser, the types, and the types of their arrays. A later line takes precedence.
TABLE = [
    ("NUMBER", fixed(float), (20, 23, 21, 701, 700, 1700), ()),
    ("LONGINTEGER", fixed(int), (20,), (1016,)),
    ("INTEGER", fixed(int), (23, 21), (1005, 1006, 1007)),
    ("FLOAT", fixed(float), (701, 700), (1021, 1022)),
    ("DECIMAL", fixed(lambda data: Decimal(data.decode())), (1700,), (1231,)),
    ("BYTES", fixed(bytes), TEXT, TEXT_ARRAY),
    ("UNICODE", text, TEXT, TEXT_ARRAY),
    ("STRING", text, TEXT, TEXT_ARRAY),
    ("BOOLEAN", fixed(boolean), (16,), (1000,)),
    ("BINARY", fixed(lambda data: memoryview(escaping.parse_bytea(data)).cast("c")), (17,), (1001,)),
    ("ROWID", fixed(int), (26,), (1028, 1013)),
    ("UNKNOWN", text, (705,), ()),
]
for prefix in ("PY", ""):
    TABLE += [
        (f"{prefix}DATETIME", zoned(date_parsers.parse_timestamp), (1114,), (1115,)),
        (f"{prefix}DATETIMETZ", zoned(date_parsers.parse_zoned_timestamp), (1184,), (1185,)),
        (f"{prefix}TIME", zoned(date_parsers.parse_time), (1083, 1266), (1183, 1270)),
        (f"{prefix}DATE", fixed(date_parsers.parse_date), (1082,), (1182,)),
        (f"{prefix}INTERVAL", fixed(date_parsers.parse_interval), (704, 1186), (1187,)),
    ]


def define() -> dict[str, Caster]:
    types = {}
    for name, bind, values, arrays in TABLE:
        types[name] = Caster(name, values, bind)
        if arrays:
            types[f"{name}ARRAY"] = new_array_type(arrays, f"{name}ARRAY", types[name])
    for name, value in (("INETARRAY", 1041), ("CIDRARRAY", 651), ("MACADDRARRAY", 1040)):
        types[name] = new_array_type((value,), name, types["STRING"])

    for caster in types.values():
        register_type(caster)
    return types


TYPES = define()
