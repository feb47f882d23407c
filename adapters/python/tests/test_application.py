"""Finding the application in the usual layouts of projects."""

from builder import application, selection
from builder.errors import BuildError
from builder.project import Project

from . import FolderTest

APP = "from flask import Flask\napp = Flask(__name__)\n"
FACTORY = "def create_app(config: dict[str, int] | None = None):\n    pass\n"
STRICT_FACTORY = "def create_app(name):\n    pass\n"


class ApplicationTest(FolderTest):
    def find(self, files, option=None):
        root = self.folder(files)
        return application.find(Project(root), selection.select(root, root / "work"), option)

    def test_layouts(self):
        for expected, files in [
            ("app:app", {"app.py": APP}),
            ("app:app", {"app.py": b"\xef\xbb\xbfapp = Flask(__name__)\r\n"}),
            ("main:api", {"main.py": "api: FastAPI = fastapi.FastAPI(\n)"}),
            ("main:app", {"main.py": "async def app(scope, receive, send): ..."}),
            ("hello:app", {"hello.py": APP, "views.py": "from hello import app", "test_hello.py": APP}),
            ("wsgi:application", {"wsgi.py": "from app import app as application", "app.py": APP}),
            ("app:app", {"app.py": "from core import app, db", "core.py": APP}),
            ("main:app", {"main.py": "from app import app\nimport views", "app.py": APP}),
            ("app.main:app", {"app/main.py": APP}),
            ("shop:create_app()", {"src/shop/__init__.py": FACTORY}),
            ("run:app", {"app/__init__.py": STRICT_FACTORY, "run.py": "app = create_app('a')"}),
            ("site.wsgi:application", {"site/wsgi.py": "application = a()", "site/asgi.py": "application = b()"}),
            ("b:app", {"app.py": APP, "b.py": APP, "pyproject.toml": '\ufeff[tool.minicloud]\r\napp = "b:app"'}),
            ("b:app", {"app.py": APP, "b.py": APP, "Procfile": "web: gunicorn -b localhost:http b:app\r\n"}),
            ("b:create_app()", {"b.py": FACTORY, "Procfile": "web: a x:y && uvicorn --factory b:create_app"}),
            ("b:create_app('x')", {"b.py": STRICT_FACTORY, "Procfile": "web: gunicorn \"b:create_app('x')\""}),
            ("b:app", {"web/b.py": APP, "Procfile": "web: gunicorn --chdir=./web b:app"}),
            ("app:app", {"app.py": APP, "Procfile": "web: python app.py"}),
        ]:
            with self.subTest(files=files):
                entry = self.find(files)
                self.assertEqual(f"{entry.module}:{entry.expression}", expected)

    def test_the_option_comes_first(self):
        files = {"a.py": APP, "src/b.py": APP, "pyproject.toml": '[tool.minicloud]\napp = "a:app"'}
        self.assertEqual(self.find(files, "b:app"), ("b", "app", ["", "src"]))

    def test_errors_say_what_to_do(self):
        for message, files, option in [
            ("found no WSGI or ASGI application.*tool.minicloud", {"tool.py": "print()"}, None),
            ("several applications, a:app and b:app", {"a.py": APP, "b.py": APP}, None),
            ("app:create_app needs arguments", {"app.py": STRICT_FACTORY}, None),
            ("has no shop/web.py", {"app.py": APP}, "shop.web:app"),
            ("has no 'other'", {"app.py": APP}, "app:other"),
            ("invalid application", {"app.py": APP}, "app:"),
            ("invalid application", {"app.py": APP}, "../app:app"),
            ("invalid pyproject.toml", {"pyproject.toml": "[tool"}, None),
            ("must be a string", {"pyproject.toml": "[tool.minicloud]\napp = 1"}, None),
            ("unknown key 'ap'", {"pyproject.toml": "[tool.minicloud]\nap = 'a'"}, None),
            ("invalid Procfile", {"Procfile": "web: gunicorn 'a"}, None),
        ]:
            with self.subTest(message), self.assertRaisesRegex(BuildError, message):
                self.find(files, option)

    def test_a_procfile_counts_even_if_its_line_names_no_application(self):
        project = Project(self.folder({"wsgi.py": APP, "Procfile": "web: bash start.sh\n"}))
        self.assertTrue(application.is_from_procfile(project, None))
        self.assertFalse(application.is_from_procfile(project, "wsgi:app"))
