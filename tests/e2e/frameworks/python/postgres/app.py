"""Uses PostgreSQL through whichever of psycopg and psycopg2 is installed. The variables PG* name the server."""

import datetime
import decimal
import importlib
import importlib.util
import io
import os
import uuid
from contextlib import closing

import django
import sqlalchemy
from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.db import IntegrityError, transaction
from django.http import HttpResponse
from django.urls import path

DRIVER = "psycopg" if importlib.util.find_spec("psycopg") else "psycopg2"
driver = importlib.import_module(DRIVER)

settings.configure(
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    DEBUG=True,
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
)
django.setup()


def with_django(request):
    from django.contrib.auth.models import User

    call_command("migrate", verbosity=0)
    user = User.objects.create(username=f"Zoë's \\ {uuid.uuid4()}")
    try:
        with transaction.atomic():
            User.objects.create(username=user.username)
    except IntegrityError:
        # This uses a named cursor.
        (stored,) = User.objects.filter(username=user.username).iterator()
        assert stored.date_joined == user.date_joined
        return HttpResponse(f"user {stored.id} through {DRIVER}")


def with_sqlalchemy(request):
    values = [
        (sqlalchemy.JSON, {"a": [1, "é"]}),
        (sqlalchemy.ARRAY(sqlalchemy.Text), ["a,b", None, '"\\']),
        (sqlalchemy.LargeBinary, bytes(range(256)) * 1000),
        (sqlalchemy.Numeric, decimal.Decimal("-1.50")),
        (sqlalchemy.Interval, datetime.timedelta(days=-1, microseconds=5)),
        (sqlalchemy.Uuid, uuid.uuid4()),
    ]
    columns = [sqlalchemy.Column(f"c{index}", kind) for index, (kind, _) in enumerate(values)]
    table = sqlalchemy.Table("things", sqlalchemy.MetaData(), *columns, prefixes=["TEMPORARY"])
    row = tuple(value for _, value in values)

    with sqlalchemy.create_engine(f"postgresql+{DRIVER}://", poolclass=sqlalchemy.NullPool).begin() as database:
        table.create(database)
        database.execute(table.insert(), dict(zip(table.columns.keys(), row, strict=True)))
        assert database.execute(table.select()).all() == [row]
    return HttpResponse("same values")


def copy(request):
    text = "".join(f"{number}\n" for number in range(100_000))
    with closing(driver.connect("")) as database, database.cursor() as cursor:
        cursor.execute("CREATE TEMPORARY TABLE numbers (n int)")
        if DRIVER == "psycopg":
            with cursor.copy("COPY numbers FROM STDIN") as target:
                target.write(text)
        else:
            cursor.copy_from(io.StringIO(text), "numbers")
        cursor.execute("SELECT count(*) FROM numbers")
        return HttpResponse(f"{cursor.fetchone()[0]} rows")


def connect(request):
    """Takes options for the connection from the query."""
    try:
        with closing(driver.connect("", **request.GET.dict())) as database, database.cursor() as cursor:
            cursor.execute("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
            return HttpResponse("encrypted" if cursor.fetchone()[0] else "plain")
    except driver.OperationalError as error:
        return HttpResponse(str(error))


urlpatterns = [
    path(view.__name__.removeprefix("with_"), view) for view in (with_django, with_sqlalchemy, copy, connect)
]
app = get_wsgi_application()
