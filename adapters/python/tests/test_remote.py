"""Packages from Git and from the URL of their source."""

import functools
import http.server
import subprocess
import threading

from builder import requirements
from builder.errors import Obstacles
from builder.project import Project

from . import test_dependencies

SCRIPT = "setup(name='Real-Name', packages=find_packages(), install_requires=['a'], extras_require={'x': ['b']})"
HATCH = "project = {name = 'inner', version = '3'}\nbuild-system.build-backend = 'hatchling.build'\n"
COMMIT = "1" * 40


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *arguments):
        pass


class RemoteTest(test_dependencies.IndexTest):
    def publish(self, files):
        """Returns the URL of a repository, and the commit of its tag `v1`. A later commit adds `thing/later.py`."""
        root = self.folder({f"work/{name}": content for name, content in files.items()})

        def git(line):
            command = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com", *line.split()]
            return subprocess.run(command, cwd=root / "work", check=True, capture_output=True, text=True).stdout

        for line in ("init", "add .", "commit -m 1", "tag v1", "archive --prefix=x/ -o ../thing-1.zip v1"):
            git(line)
        (root / "work/thing/later.py").touch()
        for line in ("add .", "commit -m 2", "clone --bare . ../thing.git", "-C ../thing.git update-server-info"):
            git(line)

        server = http.server.HTTPServer(("127.0.0.1", 0), functools.partial(Quiet, directory=root))
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}", git("rev-parse --short v1").strip()

    def lines(self, files):
        return requirements.read(Project(self.folder(files))).lines

    def versions(self, text):
        return {package.name: package.version for package in self.install(*self.lines({"requirements.txt": text}))}

    def test_a_branch_a_commit_an_archive_and_a_subdirectory(self):
        files = {"setup.py": SCRIPT, "thing/__init__.py": "__version__ = '2.1'", "tests/__init__.py": ""}
        url, commit = self.publish(files | {"sub/pyproject.toml": HATCH, "sub/src/inner/__init__.py": ""})
        self.wheel("a", ["a.py"])
        self.wheel("b", ["b.py"])

        self.assertEqual(self.versions(f"git+{url}/thing.git"), {"a": "1.0", "real-name": "2.1"})
        self.assertTrue((self.target / "thing/later.py").exists())
        self.assertFalse((self.target / "tests").exists())
        for line in (f"-e git+{url}/thing.git@{commit}#egg=real-name[x]", f"Real_Name[x] @ {url}/thing-1.zip"):
            self.assertEqual(self.versions(line), {"a": "1.0", "b": "1.0", "real-name": "2.1"})
            self.assertFalse((self.target / "thing/later.py").exists())
        self.assertEqual(self.versions(f"inner @ git+{url}/thing.git@v1#subdirectory=sub"), {"inner": "3"})

    def test_all_obstacles_come_at_once_and_without_passwords(self):
        url, _ = self.publish({"setup.py": "setup(name='a', ext_modules=modules)", "thing/__init__.py": ""})
        lines = [f"a @ git+{url}/thing.git", f"b @ git+{url}/thing.git@v9", f"c @ {url}/thing-1.zip#sha256=0"]
        with self.assertRaises(Obstacles) as caught:
            self.versions("\n".join([*lines, f"git+{url.replace('//', '//user:secret@')}/missing.git"]))

        found = dict(caught.exception.items)
        for name, text in {"a": "RUN_SETUP=a", "b": "git fails", "c": "expected hash", "missing": "git fails"}.items():
            self.assertIn(text, found[name])
        self.assertNotIn("secret", str(caught.exception))

    def test_the_commit_of_the_lock_file_counts(self):
        source = '{ git = "https://example.com/a.git", branch = "main" }'
        start = '[[package]]\nname = "a"\nversion = "1"\n'
        uv = {
            "pyproject.toml": f"project.dependencies = ['a[x]']\ntool.uv.sources.a = {source}",
            "uv.lock": start + f'source = {{ git = "https://example.com/a.git?branch=main#{COMMIT}" }}',
        }
        poetry = {
            "pyproject.toml": f"tool.poetry.dependencies.a = {source}",
            "poetry.lock": start + f'[package.source]\nresolved_reference = "{COMMIT}"',
        }
        self.assertEqual(self.lines(uv), [f"a[x] @ git+https://example.com/a.git@{COMMIT}"])
        self.assertEqual(self.lines(poetry), [f"a @ git+https://example.com/a.git@{COMMIT}"])
        pipenv = {"Pipfile": f"packages.a = {{ git = 'https://example.com/a.git', ref = '{COMMIT}' }}"}
        self.assertEqual(self.lines(pipenv), self.lines(poetry))
