"""The settings, lock files and markers that decide which packages an installation takes, and from where."""

import json

from builder import installs, packages, requirements
from builder.errors import NEEDED, Obstacles

from . import FolderTest, test_dependencies

OWN = "https://own.example/simple"
PROJECT = "[project]\nname = 'shop'\ndependencies = ['six']\n"
UV_LOCK = """
[[package]]
name = "click"
version = "1.0"
source = { registry = "." }
resolution-markers = [
    "python_full_version < '3.10'",
]
dependencies = [
    { name = "colorama", marker = "sys_platform == 'win32'" },
]

[[package]]
name = "click"
version = "2.0"
source = { registry = "." }
resolution-markers = [
    "python_full_version == '3.10.*'",
    "python_full_version >= '3.11'",
]
"""
POETRY_LOCK = r"""
[[package]]
name = "click"
version = "1.0"
markers = "python_version >= \"3.10\" and extra == \"web\""

[[package]]
name = "click"
version = "2.0"
markers = {main = "python_version < \"3.10\"", dev = "python_version < \"3.9\""}
"""


class SettingsTest(FolderTest):
    def follow(self, files, env=None, program="pip", tool="pip", args=("six",)):
        root = self.folder(files)
        step = {"tool": tool, "program": program, "env": env or {}, "root": str(root), "folder": "/app", "args": args}
        (root.parent / "plan").write_text(json.dumps({"root": str(root), "installs": [step]}))
        return installs.read(root.parent / "plan")

    def test_each_setting_names_the_index(self):
        file = f"# J\xfcrgen\n[global]\nindex-url = https://other\n[install]\nindex_url = {OWN}".encode("cp1252")
        for arguments in [
            ({}, {"PIP_INDEX_URL": OWN}),
            ({"etc/pip.conf": file},),
            ({"home/a/.pip/pip.conf": file}, {"HOME": "/home/a"}),
            ({"app/own.ini": file}, {"PIP_CONFIG_FILE": "own.ini"}),
            ({}, {"UV_DEFAULT_INDEX": f"own={OWN}", "PIP_INDEX_URL": "https://other"}, "uv"),
            ({"app/pyproject.toml": PROJECT}, {"UV_INDEX_URL": OWN}, "uv", "uv", []),
            ({}, {"PIP_INDEX_URL": "https://other"}, "pip", "pip", ["six", "-i", OWN]),
        ]:
            needs = self.follow(*arguments)
            self.assertEqual((sorted(needs.lines), needs.obstacles), ([f"--index-url {OWN}", "six"], []), arguments)

        needs = self.follow({"etc/uv/uv.toml": f"index-url = '{OWN}'"}, {}, "uv")
        self.assertEqual(([index.url for index in needs.indexes.own], needs.indexes.has_public), ([OWN], False))

    def test_without_an_index_the_links_decide(self):
        for arguments in [
            ({}, {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": OWN}),
            ({"etc/pip.conf": f"[global]\nno-index = true\nfind-links = {OWN}"},),
            ({}, {}, "pip", "pip", ["six", "--no-index", "-f", OWN]),
            ({"app/r.txt": f"--no-index\n-f {OWN}\nsix"}, {}, "pip", "pip", ["-r", "r.txt"]),
        ]:
            needs = self.follow(*arguments)
            self.assertEqual((needs.lines, list(needs.indexes.own)), (["six"], [(OWN, "", True)]), arguments)

    def test_constraints_apply_and_other_settings_are_obstacles(self):
        self.assertEqual(self.follow({"c.txt": "six==1"}, {"PIP_CONSTRAINT": "/c.txt"}).constraints, ["six==1"])
        poetry = PROJECT + "[tool.poetry.dependencies]\nsix = {source = 'own'}"
        for arguments, text in [
            (({}, {"PIP_CONSTRAINT": "/c.txt"}), "image lacks"),
            (({"etc/pip.conf": "index-url"},), "cannot read /etc/pip.conf"),
            (({}, {"PIP_PRE": "1"}), "PIP_PRE"),
            (({"etc/pip.conf": "[install]\npre = true"},), "'pre' in the settings"),
            (({}, {}, "pip", "pip", ["--pre", "six"]), "--pre"),
            (({"app/r.txt": "--pre\nsix"}, {}, "pip", "pip", ["-r", "r.txt"]), "--pre"),
            (({}, {"UV_OVERRIDE": "a.txt"}, "uv"), "UV_OVERRIDE"),
            (({"app/pyproject.toml": poetry}, {}, "poetry", "poetry", []), "six has its own source"),
        ]:
            self.assertIn(text, self.follow(*arguments).obstacles[0][1])


class VersionsTest(test_dependencies.IndexTest):
    def chosen(self, *lines, constraints=()):
        return {package.name: package.version for package in self.install(*lines, constraints=constraints)}

    def test_a_lock_file_with_several_versions(self):
        for version in ("1.0", "2.0", "3.0"):
            self.wheel("click", ["click.py"], version=version)
        without_markers = "\n".join(line for line in POETRY_LOCK.splitlines() if "markers" not in line)
        for lock, version in ((UV_LOCK, "2.0"), (POETRY_LOCK, "1.0"), (without_markers, "2.0")):
            self.assertEqual(self.chosen("click", constraints=requirements.locked_versions(lock)), {"click": version})

    def test_an_export_for_an_older_python(self):
        def read(text):
            return requirements.collect(requirements.Project(self.folder({"requirements.txt": text})))

        for name in "abc":
            self.wheel(name, [f"{name}.py"])
        own = 'python_version >= "3.9" and python_version < "3.13"'
        old = 'python_version >= "3.9" and python_full_version < "3.11.3"'
        needs = read(f'a==1.0 ; {own}\nb ; {old}\nc ; {own} and (os_name == "nt" or sys_platform == "win32")')
        self.assertEqual(self.chosen(*needs.lines), {"a": "1.0"})

        needs = read(f"a ; python_version >= '3.9'\nb ; {own}\nc ; os_name == 'nt'")
        self.assertEqual(self.chosen(*needs.lines), {"a": "1.0"})
        self.assertRegex(needs.notes[-1], "for another Python: b$")
        self.assertEqual(self.chosen(*read(f"a\nb ; {own}").lines), {"a": "1.0"})

    def test_skip_is_no_remedy_for_a_package_that_another_one_always_imports(self):
        for name in ("lxml", "python_magic"):
            self.wheel(name, [f"{name}.py"])
        self.wheel(
            "shop", {"shop.py": "import lxml\ndef rare(): import python_magic"}, requires=["lxml", "python-magic"]
        )
        with self.assertRaises(Obstacles) as caught:
            self.install("shop")
        found = {name: text.endswith(NEEDED) for name, text in caught.exception.items}
        self.assertEqual(found, {"lxml": True, "python-magic": False})

    def test_packages_that_start_threads_are_named(self):
        self.wheel("psycopg_pool", ["psycopg_pool.py"])
        self.assertRegex(packages.notes_about(self.install("psycopg-pool"))[0], "psycopg-pool .* no threads")
