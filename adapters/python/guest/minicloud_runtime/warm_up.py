"""Runs sample requests before the snapshot, so that frameworks load what they otherwise load for the first client.

The interpreter also specializes code that runs often. Each function is named after the package that it needs.
"""

import asyncio
import contextlib
import importlib
import io
import sys
from typing import Any
from wsgiref.util import setup_testing_defaults

from . import imports

ROUNDS = 20
TEMPLATE = """{% block body %}{% for row in rows if row %}<p>{{ row.text|e }} {{ loop.index }}{% else %}{% endfor %}
{% if rows is defined and not x %}{{ rows|length }}{{ dict(a=1)["a"] }}{% endif %}{% set y = 1 %}{% endblock %}"""

# What nearly every project of Django imports, and what needs no settings for that. An old version can lack a module.
DJANGO_MODULES = """
    conf.urls.static contrib.admin.apps contrib.admin.views.main contrib.auth.hashers contrib.auth.decorators
    contrib.auth.password_validation contrib.auth.tokens contrib.contenttypes.checks contrib.messages.middleware
    contrib.messages.storage.fallback contrib.sessions.backends.db contrib.sessions.middleware contrib.staticfiles.apps
    contrib.staticfiles.handlers contrib.staticfiles.storage core.cache.backends.locmem core.mail core.serializers.json
    core.management.commands.runserver db.backends.sqlite3.base db.migrations.executor db.models.sql.compiler
    middleware.clickjacking middleware.common middleware.csrf middleware.locale middleware.security
    template.backends.django template.context_processors template.loader_tags template.loaders.app_directories
    template.loaders.cached templatetags.cache templatetags.i18n templatetags.l10n templatetags.static templatetags.tz
    utils.translation.trans_real views.generic views.i18n contrib.auth.validators contrib.messages.apps
    contrib.sessions.apps contrib.sessions.serializers contrib.sites.shortcuts utils.translation.reloader
"""
# These define models, or import them.
DJANGO_MODULES_WITH_SETTINGS = """
    admin/models auth/admin auth/apps auth/backends auth/base_user auth/checks auth/forms auth/management auth/middleware
    auth/models auth/views contenttypes/admin contenttypes/apps contenttypes/fields contenttypes/forms
    contenttypes/management contenttypes/models contenttypes/views sessions/base_session sessions/models
"""
UVICORN_MODULES = """
    lifespan.on loops.asyncio loops.auto protocols.http.auto protocols.http.h11_impl protocols.websockets.auto
"""


def django() -> None:
    import_all("django", DJANGO_MODULES)
    import_all("hrana.django", "base")
    for name in DJANGO_MODULES_WITH_SETTINGS.split():
        imports.compile_ahead(f"{sys.modules['django'].__path__[0]}/contrib/{name}")


def uvicorn() -> None:
    import_all("uvicorn", UVICORN_MODULES)


def import_all(package: str, names: str) -> None:
    for name in names.split():
        with contextlib.suppress(Exception):
            importlib.import_module(f"{package}.{name}")


def jinja2() -> None:
    environment = importlib.import_module("jinja2").Environment(autoescape=True)
    for _ in range(ROUNDS):
        environment.from_string(TEMPLATE).render(rows=[{"text": "<"}])


def flask() -> None:
    framework = importlib.import_module("flask")

    def view(number: int = 0) -> Any:
        framework.session["text"] = framework.request.form.get("text", framework.request.args.get("text"))
        framework.render_template_string(TEMPLATE, rows=[{"text": framework.url_for("view", number=number)}])
        return {"number": number}

    for _ in range(ROUNDS):
        application = framework.Flask(__name__)
        application.secret_key = "only for these requests"
        application.add_url_rule("/<int:number>", view_func=view, methods=["GET", "POST"])
        for method, path in (("GET", "/1"), ("POST", "/1"), ("GET", "/missing")):
            environ: dict[str, Any] = {"REQUEST_METHOD": method, "PATH_INFO": path, "SCRIPT_NAME": ""}
            environ |= {"CONTENT_TYPE": "application/x-www-form-urlencoded", "CONTENT_LENGTH": "6"}
            environ |= {"wsgi.input": io.BytesIO(b"text=a"), "HTTP_COOKIE": "session=a"}
            setup_testing_defaults(environ)
            list(application(environ, lambda status, headers: None))


def starlette() -> None:
    applications, responses, routing = (
        importlib.import_module(f"starlette.{name}") for name in ("applications", "responses", "routing")
    )

    async def receive() -> dict[str, Any]:
        return {"type": "http.request"}

    async def send(message: object) -> None:
        pass

    async def requests() -> None:
        for _ in range(ROUNDS):
            route = routing.Route("/{number:int}", lambda request: responses.JSONResponse(request.path_params))
            scope = {"type": "http", "method": "GET", "path": "/1", "headers": [], "query_string": b""}
            await applications.Starlette(routes=[route])(scope, receive, send)

    asyncio.run(requests())


def sqlalchemy() -> None:
    importlib.import_module("hrana.dialect")
    toolkit = importlib.import_module("sqlalchemy")
    orm = importlib.import_module("sqlalchemy.orm")
    engine = toolkit.create_engine("sqlite://")
    with orm.Session(engine) as session:
        session.execute(toolkit.select(toolkit.literal(1))).all()
    engine.dispose()


WARM_UPS = [django, uvicorn, jinja2, flask, starlette, sqlalchemy]
