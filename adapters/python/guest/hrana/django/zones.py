"""Converts between time zones in SQL. The server knows no zones, so the expression carries the rules from `zoneinfo`.

Years with the same changes of the offset on the same days are of one *kind*. The expression has three tables, as texts
with entries of a fixed width:

    the year                               -> its kind
    the kind                               -> the times of its changes, as `MM-DD HH:MM:SS`
    the kind, and the changes that are past -> the offset
"""

import calendar
import datetime
import functools
import zoneinfo
from collections.abc import Callable
from typing import NamedTuple

from django.db.backends.utils import split_tzname_delta

from ..errors import OperationalError

# No zone changes before the first year. From the other one on, all follow a rule, and repeat with the calendar.
FIRST_YEAR, REGULAR_YEAR, CYCLE_YEARS = 1840, 2100, 400
# `zoneinfo` does not list the changes, so they are searched. No two of them are closer than this.
STEP_SECONDS = 3 * 86_400
SECOND = datetime.timedelta(seconds=1)
TIME_WIDTH, OFFSET_WIDTH, FIRST_CODE = 14, 6, ord("0")

Offset = Callable[[datetime.datetime], datetime.timedelta | None]


class Kind(NamedTuple):
    times: tuple[str, ...]
    # The seconds before the first change, and after each one.
    offsets: tuple[int, ...]


class Tables(NamedTuple):
    years: str
    kinds: list[Kind]


def convert(moment: str, source: str, target: str) -> str:
    """`moment` is SQL for a text without a fraction, and so is the result."""
    # Django names a fixed offset like `UTC+05:30`.
    target, sign, fixed = split_tzname_delta(target)
    if fixed:
        hours, _, minutes = fixed.partition(":")
        if len(hours) > 2 or ":" in minutes:
            raise OperationalError(f"invalid offset of a time zone: {fixed}: use for example UTC+05:30")
        moment = f"datetime({moment}, '{sign}{int(hours) * 60 + int(minutes or 0)} minutes')"
    target = target or source
    if source == target:
        return moment

    if source != "UTC":
        moment = f"datetime({moment}, -{offset(moment, by_local_time(source))} || ' seconds')"
    if target != "UTC":
        moment = f"datetime({moment}, {offset(moment, by_utc(target))} || ' seconds')"
    return moment


def offset(moment: str, tables: Tables) -> str:
    count = max(len(kind.times) for kind in tables.kinds)
    if len(tables.kinds) == 1 and count == 0:
        return f"({tables.kinds[0].offsets[0]})"

    # The remainder of a negative number is negative, so earlier years keep their own place.
    year = f"(max(substr({moment}, 1, 4) + 0, {FIRST_YEAR}) - {REGULAR_YEAR}) % {CYCLE_YEARS}"
    number = f"(unicode(substr('{tables.years}', {year} + {REGULAR_YEAR - FIRST_YEAR + 1}, 1)) - {FIRST_CODE})"

    place = f"{number} * {count + 1}"
    for index in range(count):
        times = "".join(kind.times[index] if index < len(kind.times) else "~" * TIME_WIDTH for kind in tables.kinds)
        place += f" + (substr({moment}, 6) >= substr('{times}', {number} * {TIME_WIDTH} + 1, {TIME_WIDTH}))"
    rows = ("".join(f"{seconds:{OFFSET_WIDTH}}" for seconds in kind.offsets) for kind in tables.kinds)
    offsets = "".join(row.ljust((count + 1) * OFFSET_WIDTH) for row in rows)
    return f"(substr('{offsets}', ({place}) * {OFFSET_WIDTH} + 1, {OFFSET_WIDTH}) + 0)"


@functools.cache
def by_local_time(name: str) -> Tables:
    return tables_of(zone_of(name).utcoffset)


@functools.cache
def by_utc(name: str) -> Tables:
    zone = zone_of(name)
    return tables_of(lambda moment: zone.fromutc(moment.replace(tzinfo=zone)).utcoffset())


def zone_of(name: str) -> zoneinfo.ZoneInfo:
    try:
        return zoneinfo.ZoneInfo(name)
    except (KeyError, ValueError, OSError):
        raise OperationalError(f"no such time zone: {name}: use a name such as Europe/Paris") from None


def tables_of(offset_at: Offset) -> Tables:
    years = [kind_of(year, offset_at) for year in range(FIRST_YEAR, REGULAR_YEAR)]
    by_calendar: dict[tuple[int, bool], Kind] = {}
    for year in range(REGULAR_YEAR, REGULAR_YEAR + CYCLE_YEARS):
        key = (calendar.weekday(year, 1, 1), calendar.isleap(year))
        if key not in by_calendar:
            by_calendar[key] = kind_of(year, offset_at)
        years.append(by_calendar[key])

    numbers = {kind: number for number, kind in enumerate(dict.fromkeys(years))}
    return Tables("".join(chr(FIRST_CODE + numbers[kind]) for kind in years), list(numbers))


def kind_of(year: int, offset_at: Offset) -> Kind:
    start = datetime.datetime(year, 1, 1)
    last = (365 + calendar.isleap(year)) * 86_400 - 1
    times, offsets = [], [offset_at(start)]

    low = 0
    while low < last:
        high = min(low + STEP_SECONDS, last)
        if offset_at(start + high * SECOND) != offsets[-1]:
            while high - low > 1:
                middle = (low + high) // 2
                low, high = (middle, high) if offset_at(start + middle * SECOND) == offsets[-1] else (low, middle)
            times.append(str(start + high * SECOND)[5:])
            offsets.append(offset_at(start + high * SECOND))
        low = high
    return Kind(tuple(times), tuple(each // SECOND if each else 0 for each in offsets))
