"""Each function gives the same result on the server as in Django's own backend, or is refused."""

import itertools
import unittest
import uuid
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from zoneinfo import ZoneInfo

from common import Sample, create_tables
from django.db import NotSupportedError, OperationalError, connections, models
from django.db.models import F, Func, Q, Value, Window, functions

# Around the changes of clocks, at the ends of years and weeks, and far from today.
MOMENTS = """2024-03-31T00:59:59.999999 2024-03-31T01:00 2024-10-27T00:30 2024-10-27T01:30:00.000001 2024-03-10T07:00
2024-11-03T05:59:59.5 2024-04-06T15:00 2020-12-31T23:59:59.9996 2021-01-03T23:30 2018-12-31T00:00 1945-09-24T00:30
1969-12-31T23:59:59.25 1850-06-01T12:00 0099-02-28T23:00 2150-03-29T01:00 9000-07-01T22:30"""
ZONES = [ZoneInfo(name) for name in ("Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "UTC")]
ZONES += [timezone(-timedelta(hours=3, minutes=30))]
DURATIONS = [timedelta(0), timedelta(microseconds=-1), timedelta(days=400, microseconds=999_999), timedelta(hours=-25)]
TEXTS = ["", "crème 🍵", "milk\n", "a<b&c", "it's 100%?", "Two\nlines", "x:-]"]
NUMBERS = [0, 3, -2, 12, 7]
DATE_UNITS, TIME_UNITS = ["year", "quarter", "month", "week", "day"], ["hour", "minute", "second"]
PARTS = [*DATE_UNITS, "iso_year", "week_day", "iso_week_day"]


class Functions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        create_tables(cls, "default", "local")
        moments = [datetime.fromisoformat(text).replace(tzinfo=UTC) for text in MOMENTS.split()]
        rows = [{}]
        for moment, duration, text, number in zip(moments, *map(itertools.cycle, (DURATIONS, TEXTS, NUMBERS))):
            times = {"moment": moment, "day": moment.date(), "time": moment.time(), "duration": duration}
            rows.append(times | {"text": text, "number": number, "price": Decimal("1.10") * number, "flag": number > 3})
        for alias in ("default", "local"):
            Sample.objects.using(alias).bulk_create(Sample(**row) for row in rows)

    def both(self, query):
        return [query(Sample.objects.using(alias).order_by("id")) for alias in ("default", "local")]

    def check(self, *expressions):
        for expression in expressions:
            with self.subTest(expression):
                self.assertEqual(*self.both(lambda rows, each=expression: list(rows.values_list(each))))

    def test_values_have_their_types_also_in_raw_queries(self):
        self.assertEqual(*self.both(lambda rows: list(rows.values())))
        sql = 'SELECT *, date(moment) AS "other [date]" FROM shop_sample WHERE price < %s AND day > %s'
        cursors = [connections[alias].cursor().execute(sql, [Decimal(9), date.min]) for alias in ("default", "local")]
        self.assertEqual(*[(cursor.description, cursor.fetchall()) for cursor in cursors])

    def test_moments_in_time_zones(self):
        for zone in ZONES:
            self.check(*(functions.Extract("moment", unit, tzinfo=zone) for unit in PARTS + TIME_UNITS))
            self.check(*(functions.Trunc("moment", unit, tzinfo=zone) for unit in DATE_UNITS + TIME_UNITS))
            self.check(functions.TruncDate("moment", tzinfo=zone), functions.TruncTime("moment", tzinfo=zone))
            self.check(functions.ExtractHour(F("moment") + F("duration"), tzinfo=zone))

    def test_a_database_in_local_time(self):
        sql = "SELECT django_datetime_trunc('second', moment, %s, %s) FROM shop_sample ORDER BY id"
        for zones in itertools.permutations(["Europe/Berlin", "America/New_York", "UTC"], 2):
            self.assertEqual(
                *[connections[name].cursor().execute(sql, zones).fetchall() for name in ("default", "local")]
            )

    def test_dates_and_times(self):
        self.check(*(functions.Extract("day", unit) for unit in PARTS))
        self.check(*(functions.Trunc("day", unit) for unit in DATE_UNITS))
        self.check(*(kind("time", unit) for kind in (functions.Extract, functions.Trunc) for unit in TIME_UNITS))

    def test_durations(self):
        for name in ("moment", "day"):
            self.check(F(name) + F("duration"), F("duration") + F(name), F(name) - F("duration") - timedelta(hours=1))
        self.check(F("moment") - Value(datetime(2000, 1, 1, 0, 0, 0, 7, UTC)), F("day") - Value(date(2000, 1, 1)))
        for name in ("moment", "day"):
            self.check(sum(DURATIONS * 2, F(name)) - DURATIONS[3], Value(DURATIONS[3]) + F(name))
        self.check(F("time") - Value(time(12, 0, 0, 5)))
        self.check(*(models.ExpressionWrapper(F("duration") / by, models.DurationField()) for by in (7, 0.5)))
        with self.assertRaisesRegex(OperationalError, "^date value out of range$"):
            list(Sample.objects.values_list(F("moment") + timedelta(days=999_999)))

    def test_texts_and_numbers(self):
        self.check(
            *(pad("text", F("number"), Value(fill)) for pad in (functions.LPad, functions.RPad) for fill in ("", "éx"))
        )
        self.check(functions.Repeat("text", F("number")), functions.Reverse("text"), functions.Sign("number"))
        self.check(F("number").bitxor(-6), functions.Cot(F("number") + 20), F("price") * Decimal("0.19"))

    def test_regular_expressions(self):
        patterns = [
            r"k$",
            r"k\Z",
            r"a\<b",
            r"[x&]&?c",
            r"^\w{,5}\s",
            r"(?m)^lines$",
            r"CRÈME|(?-i:two)",
            r"x[\]:-]+",
            "'s.*%",
        ]
        for lookup, pattern in itertools.product(("regex", "iregex"), patterns):
            self.check(models.ExpressionWrapper(Q(**{f"text__{lookup}": pattern}), models.BooleanField()))

    def test_variance_of_large_numbers(self):
        for kind, sample in itertools.product((models.Variance, models.StdDev), (False, True)):
            spread = kind(F("number") + 10**12, sample=sample, filter=Q(number__isnull=False))
            results = self.both(lambda rows, each=spread: rows.values("flag").annotate(value=each).order_by("flag"))
            for ours, theirs in zip(*results, strict=True):
                self.assertAlmostEqual(ours["value"], theirs["value"], places=10)

    def test_random_values(self):
        new = [Func(function=f"UUIDV{version}", output_field=models.UUIDField()) for version in (4, 7)]
        rows = list(Sample.objects.values_list(functions.Random(), *new))
        self.assertEqual([len(set(column)) for column in zip(*rows)], [len(rows)] * 3)
        for number, fourth, seventh in rows:
            self.assertTrue(0 <= number < 1)
            self.assertEqual((fourth.version, seventh.version, fourth.variant), (4, 7, uuid.RFC_4122))

    def test_the_rest_is_refused(self):
        for expression in (
            functions.MD5("text"),
            functions.LPad(functions.Cast(functions.Random(), models.TextField()), 5),
            functions.Reverse(functions.Cast(models.Count("*"), models.TextField())),
            Window(models.StdDev("number")),
            *(models.ExpressionWrapper(Q(text__regex=each), models.BooleanField()) for each in ("(?=a)", F("text"))),
        ):
            with self.subTest(expression), self.assertRaises(NotSupportedError):
                list(Sample.objects.values_list(expression))
