"""One model in three databases: a local SQLite with Django's own backend, and two connections to the server."""

import os

import django
from django.conf import settings
from django.db import connections, models

SERVER = {"ENGINE": "hrana.django", "NAME": os.environ["DATABASE_URL"]}
LOCAL = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(DATABASES={"default": SERVER, "replica": dict(SERVER), "local": LOCAL}, USE_TZ=True, TIME_ZONE="UTC")
django.setup()


class Sample(models.Model):
    moment = models.DateTimeField(null=True)
    day = models.DateField(null=True)
    time = models.TimeField(null=True)
    duration = models.DurationField(null=True)
    text = models.TextField(null=True)
    number = models.BigIntegerField(null=True)
    price = models.DecimalField(max_digits=12, decimal_places=2, null=True)
    flag = models.BooleanField(default=False)

    class Meta:
        app_label = "shop"


class Part(models.Model):
    sample = models.ForeignKey(Sample, models.CASCADE)

    class Meta:
        app_label = "shop"


def create_tables(test, *aliases):
    for alias in aliases:
        for model in (Sample, Part):
            with connections[alias].schema_editor() as editor:
                editor.create_model(model)
            test.addClassCleanup(drop_table, alias, model)


def drop_table(alias, model):
    with connections[alias].schema_editor() as editor:
        editor.delete_model(model)
