"""Transactions and changes of the schema. The server must have short timeouts: see `applications/django.rs`."""

import contextlib
import unittest

from common import Part, Sample, create_tables
from django.db import DatabaseError, IntegrityError, OperationalError, connection, models, transaction

ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) UPDATE shop_sample SET number = (SELECT max(i) FROM n)"


def texts():
    return list(Sample.objects.using("replica").order_by("id").values_list("text", flat=True))


class Transactions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        create_tables(cls, "default")

    def tearDown(self):
        Part.objects.all().delete()
        Sample.objects.all().delete()

    def test_savepoints(self):
        with transaction.atomic():
            kept = Sample.objects.create(text="kept")
            with self.assertRaises(IntegrityError), transaction.atomic():
                Sample.objects.create(text="undone")
                Sample.objects.create(id=kept.id)
            self.assertEqual(texts(), [])
        self.assertEqual(texts(), ["kept"])

    def test_foreign_keys_are_checked_at_the_commit(self):
        with self.assertRaises(IntegrityError), transaction.atomic():
            Sample.objects.create(text="undone")
            Part.objects.create(sample_id=-1)
        self.assertEqual(texts(), [])

    def test_a_block_that_keeps_another_replica_waiting_fails_as_a_whole(self):
        with self.assertRaises(OperationalError), transaction.atomic():
            Sample.objects.create(text="undone")
            Sample.objects.using("replica").create(text="other")
            Sample.objects.create(text="undone too")
        Sample.objects.create(text="next")
        self.assertEqual(texts(), ["other", "next"])

    def test_a_block_does_not_go_on_after_the_server_has_ended_its_transaction(self):
        with self.assertRaises(DatabaseError), transaction.atomic():
            Sample.objects.create(text="undone")
            with contextlib.suppress(OperationalError):
                connection.cursor().execute(ENDLESS)
            Sample.objects.create(text="undone too")
        self.assertEqual(texts(), [])

    def test_a_rebuilt_table_keeps_the_rows_that_refer_to_it(self):
        Part.objects.create(sample=Sample.objects.create(text="milk"))
        new = models.CharField(max_length=9, null=True)
        new.set_attributes_from_name("text")
        with connection.schema_editor() as editor:
            editor.alter_field(Sample, Sample._meta.get_field("text"), new)

        self.assertEqual(Part.objects.get().sample.text, "milk")
        with self.assertRaises(IntegrityError):
            Part.objects.create(sample_id=-1)

    def test_an_index_can_have_a_function_of_django(self):
        index = models.Index(models.functions.TruncDate("moment"), name="by_date")
        with connection.schema_editor() as editor:
            editor.add_index(Sample, index)
        self.assertIn("by_date", Sample.objects.filter(moment__date="2024-01-01").explain())
