"""Django's functions for dates, times and durations, in SQL.

Django stores a moment as `YYYY-MM-DD HH:MM:SS[.ffffff]`, and a duration as microseconds. The functions of SQLite round to
milliseconds, so they get only the whole seconds.
"""

from collections.abc import Callable

from ..errors import OperationalError
from . import zones
from .sql import Argument, fail

MILLION = 1_000_000
DAY_MICROSECONDS = 86_400 * MILLION
# The seconds from the year 1 to 1970. Counting from there avoids negative numbers, which SQLite divides towards zero.
EPOCH_SECONDS = 62_135_596_800
OUT_OF_RANGE = fail("date value out of range")
NO_MOMENT = fail("a duration can be added only to a date or a datetime, or be subtracted from one")

# The Thursday of a week decides its number and its year.
THURSDAY = "'-3 days', 'weekday 4'"
PARTS = {
    "year": "strftime('%Y', {}) + 0",
    "iso_year": f"strftime('%Y', {{}}, {THURSDAY}) + 0",
    "quarter": "(strftime('%m', {}) + 2) / 3",
    "month": "strftime('%m', {}) + 0",
    "week": f"(strftime('%j', {{}}, {THURSDAY}) + 6) / 7",
    "week_day": "strftime('%w', {}) + 1",
    "iso_week_day": "(strftime('%w', {}) + 6) % 7 + 1",
    "day": "strftime('%d', {}) + 0",
    "hour": "strftime('%H', {}) + 0",
    "minute": "strftime('%M', {}) + 0",
    "second": "strftime('%S', {}) + 0",
}
FIRST_DAYS = {
    "year": "strftime('%Y-01-01', {0})",
    "quarter": "date({0}, 'start of month', -((strftime('%m', {0}) - 1) % 3) || ' months')",
    "month": "strftime('%Y-%m-01', {0})",
    "week": "date({0}, '-6 days', 'weekday 1')",
    "day": "date({0})",
}
CLOCKS = {"hour": "%H:00:00", "minute": "%H:%M:00", "second": "%H:%M:%S"}


class Shifted(str):
    """The SQL for a moment plus a constant."""

    # The moment, the microseconds for a datetime, and the days for a date.
    parts: tuple[str, int, int]


def extract(unit: Argument, moment: Argument, zone: Argument | None = None, stored: Argument | None = None) -> str:
    if unit.constant() == "microsecond":
        return fraction(f"substr({moment}, instr({moment}, ':') + 6, 7)")
    return choose(PARTS, unit).format(local(moment, zone, stored))


def truncate_date(unit: Argument, moment: Argument, zone: Argument, stored: Argument) -> str:
    return choose(FIRST_DAYS, unit).format(local(moment, zone, stored))


def truncate_time(unit: Argument, moment: Argument, zone: Argument, stored: Argument) -> str:
    return f"strftime('{choose(CLOCKS, unit)}', {local(moment, zone, stored)})"


def truncate(unit: Argument, moment: Argument, zone: Argument, stored: Argument) -> str:
    if unit.constant() in CLOCKS:
        return f"strftime('%Y-%m-%d {choose(CLOCKS, unit)}', {local(moment, zone, stored)})"
    return f"{truncate_date(unit, moment, zone, stored)} || ' 00:00:00'"


def date_of(moment: Argument, zone: Argument, stored: Argument) -> str:
    return f"date({local(moment, zone, stored)})"


def time_of(moment: Argument, zone: Argument, stored: Argument) -> str:
    return f"time({local(moment, zone, stored)}) || {decimals(fraction(f'substr({moment}, 20, 7)'))}"


def time_difference(left: Argument, right: Argument) -> str:
    return f"{microseconds(left, 8)} - {microseconds(right, 8)}"


def difference(left: Argument, right: Argument) -> str:
    return f"{microseconds(left, 19)} - {microseconds(right, 19)}"


def combine(operator: Argument, left: Argument, right: Argument) -> str:
    """Only the types of the values say which side is the duration."""
    sign = operator.constant().strip()
    if sign == "*":
        return f"{left} * {right}"
    if sign == "/":
        return (
            f"CASE WHEN {right} = 0 AND {left} NOTNULL THEN {fail('division by zero')} ELSE {left} * 1.0 / {right} END"
        )

    if isinstance(right.value, int):
        return by_constant(left, -1 if sign == "-" else 1, right.value)
    if isinstance(left.value, int) and sign == "+":
        return by_constant(right, 1, left.value)

    swapped = by_column(right, sign, left) if sign == "+" else NO_MOMENT
    cases = f"WHEN 'textinteger' THEN {by_column(left, sign, right)} WHEN 'integertext' THEN {swapped}"
    invalid = f"WHEN 'integerinteger' THEN {NO_MOMENT} WHEN 'texttext' THEN {NO_MOMENT}"
    return f"CASE typeof({left}) || typeof({right}) {cases} {invalid} END"


def by_constant(moment: Argument, sign: int, duration: int) -> Shifted:
    """A chain of these becomes one, because each level multiplies the length of the SQL."""
    start, total, days = moment.call.parts if isinstance(moment.call, Shifted) else (moment, 0, 0)
    total, days = total + sign * duration, days + sign * (duration // DAY_MICROSECONDS)

    sql = shifted(start, f"({total})", f"({days})")
    result = Shifted(f"CASE typeof({start}) WHEN 'text' THEN {sql} WHEN 'integer' THEN {NO_MOMENT} END")
    result.parts = (start, total, days)
    return result


def by_column(moment: str, sign: str, duration: str) -> str:
    days = f"({sign}({duration} / {DAY_MICROSECONDS} - ({duration} % {DAY_MICROSECONDS} < 0)))"
    return shifted(moment, f"({sign}{duration})", days)


def shifted(moment: str, duration: str, days: str) -> str:
    """As in Python, a date moves only by the whole days of the duration."""
    date = f"nullif(max(date({moment}, {days} || ' days'), '0001'), '0001')"

    total = f"({microseconds(moment, 19)} + {EPOCH_SECONDS * MILLION} + {duration})"
    seconds = f"nullif(max({total}, -1), -1) / {MILLION} - {EPOCH_SECONDS}"
    both = f"datetime({seconds}, 'unixepoch') || {decimals(f'{total} % {MILLION}')}"
    # These two characters tell a datetime from a date, and both from a time.
    shape = f"substr({moment}, 8, 1) || substr({moment}, 11, 1)"
    return f"CASE {shape} WHEN '- ' THEN coalesce({both}, {OUT_OF_RANGE}) WHEN '-' THEN coalesce({date}, {OUT_OF_RANGE}) END"


def local(moment: Argument, zone: Argument | None, stored: Argument | None) -> str:
    """Returns the whole seconds of a moment in `zone`. The database has it in the zone `stored`."""
    seconds = f"substr({moment}, 1, 19)"
    if zone is None or stored is None or zone.constant() in (None, stored.constant()):
        return seconds
    converted = zones.convert(seconds, stored.constant() or "UTC", zone.constant())
    return f"coalesce({converted}, CASE WHEN {seconds} LIKE '9999-12-3%' THEN {OUT_OF_RANGE} END)"


def microseconds(moment: str, length: int) -> str:
    """`length` is the number of characters before the fraction."""
    return f"(unixepoch(substr({moment}, 1, {length})) * {MILLION} + {fraction(f'substr({moment}, {length + 1}, 7)')})"


def fraction(text: str) -> str:
    return f"CAST(round(CAST('0' || {text} AS REAL) * {MILLION}) AS INTEGER)"


def decimals(number: str) -> str:
    return f"replace(printf('.%06d', {number}), '.000000', '')"


def choose(choices: dict[str, str], unit: Argument) -> str:
    if unit.constant() not in choices:
        raise OperationalError(f"invalid unit {unit.constant()!r}: use one of {', '.join(choices)}")
    return choices[unit.constant()]


FUNCTIONS: dict[str, Callable[..., str]] = {
    "DJANGO_DATE_EXTRACT": extract,
    "DJANGO_DATE_TRUNC": truncate_date,
    "DJANGO_DATETIME_CAST_DATE": date_of,
    "DJANGO_DATETIME_CAST_TIME": time_of,
    "DJANGO_DATETIME_EXTRACT": extract,
    "DJANGO_DATETIME_TRUNC": truncate,
    "DJANGO_FORMAT_DTDELTA": combine,
    "DJANGO_TIME_DIFF": time_difference,
    "DJANGO_TIME_EXTRACT": extract,
    "DJANGO_TIME_TRUNC": truncate_time,
    "DJANGO_TIMESTAMP_DIFF": difference,
}
