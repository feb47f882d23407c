"""Parses dates and times in the style ISO, and intervals in the style postgres."""

import re
from collections.abc import Callable
from datetime import date, datetime, time, timedelta, tzinfo

from .errors import DataError, NotSupportedError

# The `tzinfo_factory` of a cursor.
Zones = Callable[[timedelta], tzinfo | None] | None

DATE = re.compile(rb"(\d+)-(\d+)-(\d+)(?: (\d[^ ]*))?( BC)?")
TIME = re.compile(rb"(\d+):(\d+):(\d+)(?:\.(\d{1,6}))?(?:([-+])(\d+)(?::(\d+))?(?::(\d+))?)?")
USUAL_TIMESTAMP = re.compile(rb"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d[-+.:\d]*")
INTERVAL = re.compile(
    rb"(?:([-+]?\d+) years? ?)?(?:([-+]?\d+) mons? ?)?(?:([-+]?\d+) days? ?)?(?:([-+]?)(\d+):(\d+):(\d+)(?:\.(\d{1,6})\d*)?)?"
)
INFINITE = {b"infinity": datetime.max, b"-infinity": datetime.min}


def parse_date(data: bytes) -> date:
    return INFINITE[data].date() if data in INFINITE else split_date(data)[0]


def parse_timestamp(data: bytes, zones: Zones) -> datetime:
    if USUAL_TIMESTAMP.fullmatch(data):
        value = datetime.fromisoformat(data.decode())
        offset = value.utcoffset()
        return value if offset is None else value.replace(tzinfo=zones(offset) if zones else None)

    if data in INFINITE:
        return INFINITE[data]
    day, rest = split_date(data)
    return datetime.combine(day, parse_time(rest, zones) if rest else time())


def parse_zoned_timestamp(data: bytes, zones: Zones) -> datetime:
    if data in INFINITE and zones:
        return INFINITE[data].replace(tzinfo=zones(timedelta(0)))
    return parse_timestamp(data, zones)


def split_date(data: bytes) -> tuple[date, bytes | None]:
    match = DATE.fullmatch(data)
    if not match:
        raise DataError("unable to parse date: set DateStyle to ISO")
    year, month, day, rest, era = match.groups()
    return date(-int(year) if era else int(year), int(month), int(day)), rest


def parse_time(data: bytes, zones: Zones) -> time:
    match = TIME.fullmatch(data)
    if not match:
        raise DataError("unable to parse time")

    hour, minute, second, fraction, sign, hours, minutes, seconds = match.groups(b"0")
    zone = None
    if zones and sign != b"0":
        offset = int(hours) * 3600 + int(minutes) * 60 + int(seconds)
        zone = zones(timedelta(0, -offset if sign == b"-" else offset))
    return time(0 if hour == b"24" else int(hour), int(minute), int(second), int(fraction.ljust(6, b"0")), zone)


def parse_interval(data: bytes) -> timedelta:
    """A year counts as 365 days, and a month as 30."""
    if data.removeprefix(b"-").isdigit():
        # Redshift sends this form.
        return timedelta(microseconds=int(data))
    match = INTERVAL.fullmatch(data)
    if not match:
        raise NotSupportedError("cannot parse the interval: it must be finite, and IntervalStyle must be postgres")

    years, months, days, sign, hours, minutes, seconds, fraction = match.groups(b"0")
    clock = timedelta(0, int(hours) * 3600 + int(minutes) * 60 + int(seconds), int(fraction.ljust(6, b"0")))
    return timedelta(int(years) * 365 + int(months) * 30 + int(days)) + (-clock if sign == b"-" else clock)
