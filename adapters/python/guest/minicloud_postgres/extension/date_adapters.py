"""The adapters for dates, times and intervals, and their constructors of the DB-API."""

from datetime import UTC, date, datetime, time, timedelta, tzinfo

from .quoting import Adapter, ISQLQuote, adapters


class DateFromPy(Adapter):
    def getquoted(self) -> bytes:
        return f"'{self.adapted.isoformat()}'::date".encode()


class TimeFromPy(Adapter):
    def getquoted(self) -> bytes:
        return f"'{self.adapted.isoformat()}'::time{'' if self.adapted.tzinfo is None else 'tz'}".encode()


class TimestampFromPy(Adapter):
    def getquoted(self) -> bytes:
        return f"'{self.adapted.isoformat()}'::timestamp{'' if self.adapted.tzinfo is None else 'tz'}".encode()


class IntervalFromPy(Adapter):
    def getquoted(self) -> bytes:
        value = self.adapted
        return b"'%d days %d.%06d seconds'::interval" % (value.days, value.seconds, value.microseconds)


def Date(year: int, month: int, day: int) -> Adapter:
    return DateFromPy(date(year, month, day))


def Time(hour: int, minute: int, second: float, zone: tzinfo | None = None) -> Adapter:
    return TimeFromPy(time(hour, minute, *divmod(round(second * 1e6), 10**6), zone))


def Timestamp(
    year: int, month: int, day: int, hour: int = 0, minute: int = 0, second: float = 0, zone: tzinfo | None = None
) -> Adapter:
    return TimestampFromPy(datetime(year, month, day, hour, minute, *divmod(round(second * 1e6), 10**6), zone))


def DateFromTicks(ticks: float) -> Adapter:
    return DateFromPy(local_time(ticks).date())


def TimeFromTicks(ticks: float) -> Adapter:
    return TimeFromPy(local_time(ticks).time())


def TimestampFromTicks(ticks: float) -> Adapter:
    return TimestampFromPy(local_time(ticks))


def local_time(ticks: float) -> datetime:
    return datetime.fromtimestamp(ticks, UTC).astimezone()


adapters[date, ISQLQuote] = DateFromPy
adapters[time, ISQLQuote] = TimeFromPy
adapters[datetime, ISQLQuote] = TimestampFromPy
adapters[timedelta, ISQLQuote] = IntervalFromPy
