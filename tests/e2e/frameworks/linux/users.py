"""A middleware of Django keeps the user in a thread-local value."""

import threading
import time

from django.conf import settings
from django.core.asgi import get_asgi_application
from django.db import connection
from django.http import HttpResponse
from django.urls import path
from django.utils.deprecation import MiddlewareMixin

current = threading.local()


class CurrentUser(MiddlewareMixin):
    def process_request(self, request):
        current.user = request.GET.get("user", "")
        # Only one connection can see such a table.
        connection.cursor().execute("CREATE TEMPORARY TABLE own AS SELECT %s", [current.user])
        time.sleep(0.02)


def show(request):
    text = f"{current.user} {connection.cursor().execute('SELECT * FROM own').fetchone()[0]}"
    return HttpResponse(text, headers={"Content-Length": len(text)})


database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
middleware = [f"{__name__}.CurrentUser"]
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=middleware, DATABASES={"default": database})
urlpatterns = [path("", show)]
app = get_asgi_application()
