"""Local time, as `TZ` or `/etc/localtime` defines it. The C library of WASI knows only UTC.

The functions of `time` and the methods of `datetime` are replaced in the snapshot, because modules keep references to
them, and Django sets `TZ` only later. With UTC, each calls its original at once.
"""

import calendar
import datetime
import gc
import io
import os
import re
import struct
import sys
import time
import zoneinfo
from typing import Any

from . import time_formats

UTC_NAMES = ("", "UTC", "UTC0", "Etc/UTC", "UCT", "Universal", "Zulu")
SYSTEM_FILE = "/etc/localtime"
# A file of version 2 without transitions. Its last line has the rule for all times.
EMPTY_FILE = (b"TZif2" + bytes(15) + struct.pack(">6l", 0, 0, 0, 0, 1, 4) + bytes(6) + b"UTC\0") * 2
RULE_WITHOUT_DATES = re.compile(r"[A-Za-z]{3,}[-+]?[\d:]+[A-Za-z]{3,}[-+\d:]*")
DEFAULT_DATES = ",M3.2.0,M11.1.0"

Moment = datetime.datetime
system = dict(vars(time))
moments = dict(vars(Moment))
dates = dict(vars(datetime.date))

# None means UTC.
local: datetime.tzinfo | None = None


def install() -> None:
    # Like functions in C, these must not become methods when a class refers to them.
    functions: tuple[Any, ...] = (tzset, localtime, mktime, ctime, asctime, strftime)
    vars(time).update({function.__name__: staticmethod(function) for function in functions})

    # The attributes of these classes cannot be set in the usual way.
    gc.get_referents(vars(Moment))[0].update(
        now=classmethod(now), fromtimestamp=classmethod(fromtimestamp), timestamp=timestamp, astimezone=astimezone
    )
    gc.get_referents(vars(datetime.date))[0].update(today=classmethod(today), fromtimestamp=classmethod(date_at))
    date_at.__name__ = "fromtimestamp"
    sys._clear_internal_caches()
    if logging := sys.modules.get("logging"):
        logging.Formatter.converter = time.localtime


def tzset() -> None:
    global local
    previous, local = local, zone_of(os.environ.get("TZ", SYSTEM_FILE).removeprefix(":"))
    if previous is local:
        return

    year = time.gmtime().tm_year
    seasons = (Moment(year, month, 1, tzinfo=local or datetime.UTC) for month in (1, 7))
    standard, summer = sorted(seasons, key=offset_of)
    vars(time).update(timezone=-offset_of(standard), altzone=-offset_of(summer))
    vars(time).update(daylight=int(time.timezone != time.altzone), tzname=(standard.tzname(), summer.tzname()))


def zone_of(name: str) -> datetime.tzinfo | None:
    """As in the C library of Linux, a name that means nothing stands for UTC."""
    if name in UTC_NAMES:
        return None

    try:
        if os.path.isabs(name) and os.path.isfile(name):
            with open(name, "rb") as file:
                return zoneinfo.ZoneInfo.from_file(file)
        if os.path.isabs(name):
            # The image can have a link to a zone, but has no folder of zones.
            _, folder, key = os.path.realpath(name).partition("/zoneinfo/")
            return zoneinfo.ZoneInfo(key) if folder else None
        return zoneinfo.ZoneInfo(name)
    except (KeyError, OSError, ValueError):
        rule = name + DEFAULT_DATES if RULE_WITHOUT_DATES.fullmatch(name) else name

    try:
        return zoneinfo.ZoneInfo.from_file(io.BytesIO(EMPTY_FILE + f"\n{rule}\n".encode()))
    except ValueError:
        return None


def offset_of(moment: Moment) -> int:
    return int((moment.utcoffset() or datetime.timedelta()).total_seconds())


def localtime(seconds: float | None = None, /) -> time.struct_time:
    if local is None:
        return system["localtime"](seconds)  # type: ignore[no-any-return]

    moment = Moment.fromtimestamp((time.time() if seconds is None else seconds) // 1, local)
    return time.struct_time((*moment.timetuple(), moment.tzname(), offset_of(moment)))


def mktime(fields: Any, /) -> float:
    seconds: float = system["mktime"](fields)
    if local is None:
        return seconds

    wall = Moment(*time.gmtime(seconds)[:6], tzinfo=local)
    choices = [wall, wall.replace(fold=1)]
    if fields[8] >= 0:
        # The program says whether it means summer time, even if the date has none.
        choices += [wall + datetime.timedelta(days) for days in (-91, 91, -182, 182)]
        choices = [choice for choice in choices if bool(choice.dst()) == bool(fields[8])] or [wall]
    return float(calendar.timegm(wall.timetuple()) - offset_of(choices[0]))


def ctime(seconds: float | None = None, /) -> str:
    return asctime(localtime(seconds))


def asctime(fields: Any = None, /) -> str:
    return str(system["asctime"](localtime() if fields is None else fields))


def strftime(pattern: str, fields: Any = None, /) -> str:
    fields = localtime() if fields is None else fields
    if not isinstance(pattern, str) or (local is None and time_formats.is_portable(pattern)):
        return str(system["strftime"](pattern, fields))

    def text_of(code: str) -> str:
        if code == "s":
            return str(int(mktime(fields)))
        if code == "Z" and local:
            return getattr(fields, "tm_zone", None) or ("" if fields[8] < 0 else time.tzname[fields[8] > 0])
        if code == "z" and local:
            offset = getattr(fields, "tm_gmtoff", None) or 0
            sign, minutes = "-" if offset < 0 else "+", abs(offset) // 60
            return "" if fields[8] < 0 else f"{sign}{minutes // 60:02}{minutes % 60:02}"
        return str(system["strftime"](f"%{code}", fields))

    return time_formats.formatted(pattern, text_of)


def now(cls: type[Moment], /, tz: datetime.tzinfo | None = None) -> Any:
    if tz is None and local:
        return moments["now"](cls, local).replace(tzinfo=None)
    return moments["now"](cls, tz)


def fromtimestamp(cls: type[Moment], /, timestamp: float, tz: datetime.tzinfo | None = None) -> Any:
    if tz is None and local:
        return moments["fromtimestamp"](cls, timestamp, local).replace(tzinfo=None)
    return moments["fromtimestamp"](cls, timestamp, tz)


def timestamp(moment: Moment, /) -> Any:
    return moments["timestamp"](aware(moment) if local else moment)


def astimezone(moment: Moment, /, tz: datetime.tzinfo | None = None) -> Any:
    if local is None:
        return moments["astimezone"](moment, tz)

    moment = aware(moment)
    if tz is None:
        own = moments["astimezone"](moments["astimezone"](moment, datetime.UTC), local)
        tz = datetime.timezone(own.utcoffset(), own.tzname())
    return moments["astimezone"](moment, tz)


def aware(moment: Moment) -> Moment:
    return Moment.replace(moment, tzinfo=local) if Moment.utcoffset(moment) is None else moment


def today(cls: type[datetime.date], /) -> Any:
    return cls.fromtimestamp(time.time()) if local else dates["today"](cls)


def date_at(cls: type[datetime.date], seconds: float, /) -> Any:
    return cls(*localtime(seconds)[:3]) if local else dates["fromtimestamp"](cls, seconds)
