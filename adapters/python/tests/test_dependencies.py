"""Reading requirements, and installing wheels that the tests make."""

import os
import zipfile
from unittest import mock

from builder import packages, requirements, snapshot, wheels
from builder.errors import BuildError
from builder.lines import with_versions
from builder.project import Project

from . import TOOLS, FolderTest

POETRY = """[tool.poetry.dependencies]
python = "^3.10"
a = "^1.2"
b = { version = "~0.3.1", extras = ["x"] }
c = "^0.4.2"
d = "*"
e = "1.0"
"""


class RequirementsTest(FolderTest):
    def read(self, files):
        return requirements.read(Project(self.folder(files)))[1:3]

    def test_files_as_people_save_them(self):
        text = "# web\r\nflask==3.1.3 \\\r\n --hash=sha256:0 # pinned\r\n-r more/base.txt\r\n-c pins.txt\r\n-e .\r\n"
        others = {"more/base.txt": "httpx", "pins.txt": "idna<4", "pyproject.toml": "project.dependencies = ['a']"}
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            found = self.read({"requirements.txt": text.encode(encoding), **others})
            self.assertEqual(found, (["flask==3.1.3   --hash=sha256:0", "httpx", "a"], ["idna<4"]))

    def test_poetry_and_its_lock_file(self):
        lock = "".join(f'[[package]]\nname = "{name}"\nversion = "1.{index}"\n' for index, name in enumerate("zza"))
        lines = ["a>=1.2,<2", "b[x]>=0.3.1,<0.4", "c>=0.4.2,<0.5", "d", "e==1.0"]
        self.assertEqual(self.read({"pyproject.toml": POETRY, "poetry.lock": lock}), (lines, ["z==1.1", "a==1.2"]))

    def test_poetry_limits_a_dependency_to_platforms_and_versions_of_python(self):
        for value, lines in [
            ('{version = "^306", platform = "win32"}', ["a>=306,<307 ; (sys_platform == 'win32')"]),
            (
                '{version = "*", python = "~3.9 || >= 3.11.2"}',
                ["a ; (python_version >= '3.9' and python_version < '3.10' or python_full_version >= '3.11.2')"],
            ),
            (
                '[{version = "1", python = "<3.9"}, {version = ">=2 <3", platform = "!=win32", python = "*"}]',
                ["a==1 ; (python_version < '3.9')", "a>=2,<3 ; (sys_platform != 'win32')"],
            ),
        ]:
            self.assertEqual(self.read({"pyproject.toml": f"tool.poetry.dependencies.a = {value}"}), (lines, []))

    def test_a_package_that_may_have_another_version_loses_its_pin(self):
        pinned = requirements.Requirements(TOOLS, ["a==1", "b[x]==1", "c==1"], ["b==1", "c==1"])
        with mock.patch.dict(os.environ, MINICLOUD_OTHER_VERSIONS="a,b"):
            found = with_versions(pinned, {"a": "2"})
        self.assertEqual((found.lines, found.constraints), (["a ", "b[x] ", "c==1"], ["c==1", "a==2"]))

    def test_the_lock_file_of_pdm_counts(self):
        lock = '[[package]]\nname = "a"\nversion = "1.0"\n' * 2
        found = self.read({"pyproject.toml": "project.dependencies = ['a']", "pdm.lock": lock})
        self.assertEqual(found, (["a"], ["a==1.0"]))

    def test_a_member_has_the_lock_file_and_the_sources_of_its_workspace(self):
        settings = "[tool.uv]\nworkspace = {members = ['apps/*'], exclude = ['apps/old']}\n"
        root = self.folder(
            {
                "pyproject.toml": settings + "sources.own_lib.workspace = true",
                "uv.lock": '[[package]]\r\nname = "a"\r\nversion = "1.0"\r\n',
                "apps/web/pyproject.toml": "project.dependencies = ['a']",
                "apps/old/pyproject.toml": "project.dependencies = ['a']",
                "apps/job/pyproject.toml": "project.dependencies = ['Own-Lib>1']",
            }
        )
        self.assertEqual(requirements.read(Project(root / "apps/web")).constraints, ["a==1.0"])
        self.assertEqual(requirements.read(Project(root / "apps/old")).constraints, [])
        with self.assertRaisesRegex(BuildError, "own_lib comes from"):
            requirements.read(Project(root / "apps/job"))

    def test_errors(self):
        for line, message in [
            ("git+ssh://user:secret@example.com/a", "'git.ssh://example.com/a' from source"),
            ("a @ hg+https://example.com/a", "from source"),
            ("-e ./vendor", "from source"),
            ("../vendor", "from source"),
            ("-r requirements.txt", "includes itself"),
            ("-r missing.txt", "not a file"),
        ]:
            with self.subTest(line), self.assertRaisesRegex(BuildError, message):
                self.read({"requirements.txt": line})


class IndexTest(FolderTest):
    def setUp(self):
        self.index = self.folder({})
        patch = mock.patch.dict(os.environ, UV_OFFLINE="1")
        patch.start()
        self.addCleanup(patch.stop)

    def wheel(self, name, files, tag="py3-none-any", requires=(), version="1.0"):
        info = f"{name}-{version}.dist-info"
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
        files = dict(files) if isinstance(files, dict) else dict.fromkeys(files, "")
        files[f"{info}/METADATA"] = metadata + "".join(f"Requires-Dist: {other}\n" for other in requires)
        files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n"
        files[f"{info}/entry_points.txt"] = f"[console_scripts]\n{name} = {name}:main\n"
        files[f"{info}/RECORD"] = "".join(f"{path},,\n" for path in [*files, f"{info}/RECORD"])
        with zipfile.ZipFile(self.index / f"{name}-{version}-{tag}.whl", "w") as archive:
            for path, content in files.items():
                archive.writestr(path, content)

    def install(self, *lines, constraints=(), goal="snapshot"):
        stage = self.folder({})
        found = requirements.Requirements(self.index, ["--no-index", "--find-links .", *lines], list(constraints))
        self.target = wheels.install(found, TOOLS, stage, stage / "cache", goal)
        return packages.prepare(self.target)


class WheelsTest(IndexTest):
    def test_native_code_and_local_paths_are_removed(self):
        native = ["fast/_c.cpython-310-x86_64-linux-gnu.so", "fast/twin.abi3.so"]
        self.wheel("fast", ["fast/__init__.py", "fast/twin.py", *native], "cp310-cp310-manylinux2014_x86_64")
        self.wheel("uvloop", ["uvloop/__init__.py"])
        self.wheel("web", ["space/web/__init__.py", "space/web/a.py"], requires=["fast", "uvloop"])

        fast, web = self.install("./web-1.0-py3-none-any.whl")

        self.assertEqual((fast.modules, fast.extensions, web.modules), (["fast"], ["fast._c"], ["space.web"]))
        for path in self.target.rglob("*"):
            self.assertNotRegex(path.name, r"\.so$|^bin$|uvloop")
            self.assertTrue(path.is_dir() or os.fsencode(self.index.parent) not in path.read_bytes(), path)

    def test_markers_are_for_the_component_and_locked_versions_count(self):
        self.wheel("a", ["a.py"], version="1.0")
        self.wheel("a", ["a.py"], version="2.0")
        found = self.install("a; python_version == '3.14'", "old; python_version < '3.14'", constraints=["a==1.0"])
        self.assertEqual([(package.name, package.version) for package in found], [("a", "1.0")])

    def served(self, *wheels):
        """Returns the URL of a new index with these names and versions."""
        root = self.folder({})
        for name, version in wheels:
            self.index = root / name
            self.index.mkdir()
            self.wheel(name, [f"{name}.py"], version=version)
            (self.index / "index.html").write_text(f'<a href="{name}-{version}-py3-none-any.whl">wheel</a>')
        return root.as_uri()

    def test_the_index_of_the_machine_does_not_replace_that_of_the_project(self):
        public, own = self.served(("a", "9.0"), ("b", "9.0")), self.served(("a", "1.0"))
        source = f'name = "own"\nurl = "{own}"\n'

        def versions(name, text, needed):
            files = {"pyproject.toml": f"project.dependencies = {needed}\n"}
            files[name] = files.get(name, "") + text
            stage = self.folder({})
            with mock.patch.dict(os.environ, UV_DEFAULT_INDEX=public, UV_EXTRA_INDEX_URL=public):
                target = wheels.install(requirements.read(Project(self.folder(files))), TOOLS, stage, stage / "cache")
            return [package.version for package in packages.prepare(target)]

        for name, text, has_public in [
            ("pyproject.toml", f"[[tool.uv.index]]\n{source}", True),
            ("pyproject.toml", f"[[tool.uv.index]]\n{source}default = true", False),
            ("pyproject.toml", f'[[tool.uv.index]]\nurl = "{own}/a"\nformat = "flat"', True),
            ("uv.toml", f'index-url = "{own}"', False),
            ("pyproject.toml", f"[[tool.poetry.source]]\n{source}", False),
            ("pyproject.toml", f"[[tool.poetry.source]]\n{source}[[tool.poetry.source]]\nname = 'PyPI'", True),
            ("pyproject.toml", f"[[tool.pdm.source]]\n{source}", True),
            ("pyproject.toml", f"[[tool.pdm.source]]\n{source.replace('own', 'pypi', 1)}", False),
            ("requirements.txt", f"--index-url {own}\n-e .", False),
        ]:
            with self.subTest(text):
                if has_public:
                    self.assertEqual(versions(name, text, ["a", "b"]), ["1.0", "9.0"])
                else:
                    self.assertEqual(versions(name, text, ["a"]), ["1.0"])
                    self.assertRaisesRegex(BuildError, r"\bb was not found", versions, name, text, ["b"])

    def test_a_check_keeps_the_certain_obstacles_beside_an_uncertain_package(self):
        self.wheel("fast", ["fast/__init__.py", "fast/_c.abi3.so"], "cp310-abi3-manylinux2014_x86_64")
        self.wheel("lxml", ["lxml/__init__.py"])
        wanted = requirements.Requirements(self.index, ["--no-index", "--find-links .", "fast", "lxml"], [])
        work = self.folder({}) / "work"
        (work / "stage").mkdir(parents=True)
        with self.assertRaisesRegex(BuildError, "^lxml needs native code"):
            snapshot.provide(wanted, None, work, TOOLS, work)

    def test_errors_name_the_package_and_an_alternative(self):
        self.wheel("asyncpg", ["asyncpg/__init__.py"])
        self.wheel("shop", ["shop.py"], requires=["asyncpg"])
        (self.index / "asyncpg-1.0.tar.gz").touch()
        for line, message in [
            ("shop", r"^asyncpg \(required by shop\) needs native code.*use psycopg; with SQLAlchemy.*greenlet$"),
            ("asyncpg", "^asyncpg needs native code.*use psycopg; with SQLAlchemy.*greenlet$"),
            ("asyncpg==1.0", "^asyncpg needs native code.*use psycopg; with SQLAlchemy.*greenlet$"),
            ("missing", "^cannot install the dependencies: .*missing.*$"),
            ("a ==== 1", "^cannot install the dependencies: .*$"),
        ]:
            with self.subTest(line), self.assertRaisesRegex(BuildError, message):
                self.install(line)
