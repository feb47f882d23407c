"""Following the installations of a Dockerfile."""

import json
import shlex
from unittest import mock

from builder import installs, pipeline, programs, versions

from . import TOOLS, FolderTest

PROJECT = """
[project]
name = "My_Shop"
version = "1.2"
requires-python = ">=3.10,<3.13"
dependencies = ["a", "lib"]
optional-dependencies = { web = ["b"], all = ["my-shop[web]", "c"] }
scripts = { shop = "shop.cli:main" }
[dependency-groups]
dev = ["d", { include-group = "lint" }]
lint = ["e"]
[tool.uv]
sources.lib = { workspace = true }
workspace.members = ["libs/*"]
"""
UV = {"app/pyproject.toml": PROJECT, "app/libs/x/pyproject.toml": "[project]\nname = 'lib'\ndependencies = ['f']"}
POETRY = """
[tool.poetry]
name = "shop"
dependencies = { python = "^3.9", a = "*", b = { version = "*", optional = true } }
extras = { web = ["b"] }
group.dev.dependencies = { c = "*" }
group.docs = { optional = true, dependencies = { d = "*" } }
"""
LOCK = """
[[package]]
name = "web"
source = { editable = "web" }
dependencies = [{ name = "a", extra = ["x"] }, { name = "lib" }]
dev-dependencies = { dev = [{ name = "c" }], docs = [{ name = "d" }] }
[[package]]
name = "lib"
source = { editable = "lib" }
dependencies = [{ name = "b", marker = "os_name == 'posix'" }, { name = "lib" }]
"""


class InstallsTest(FolderTest):
    def follow(self, files, *commands):
        root = self.folder(files)
        steps = [
            {"tool": words[0], "root": str(root), "folder": "/app", "args": words[1:]}
            for words in map(shlex.split, commands)
        ]
        (root.parent / "plan").write_text(json.dumps({"root": str(root), "installs": steps}))
        return installs.read(root.parent / "plan")

    def lines(self, files, *commands):
        needs = self.follow(files, *commands)
        self.assertEqual(needs.obstacles, [])
        return " ".join(sorted(needs.lines))

    def test_later_pins_replace_earlier_ones(self):
        files = {"tmp/r.txt": "a[x]==1\nb==1\n"}
        commands = ["pip -qU pip setuptools poetry==2", "pip --no-cache-dir -r ../tmp/r.txt", "pip a==2 b"]
        self.assertEqual(self.lines(files, *commands), "a==2 a[x] b b==1")

    def test_wheels_of_an_earlier_stage(self):
        commands = ["pip --no-deps -w /out -r r.txt", "pip --no-index --find-links=/wheels /wheels/*"]
        self.assertEqual(self.lines({"app/r.txt": "a"}, *commands), "a")

    def test_extras_and_groups(self):
        lock = json.dumps({"default": {"a": {"version": "==1"}}, "develop": {"b": {"version": "==2"}}})
        poetry = {"app/pyproject.toml": POETRY}
        for files, command, lines in [
            (UV, "uv --frozen", "a d e f"),
            (UV, "uv --no-dev --extra all", "a b c f"),
            (UV, "uv --only-group lint", "e"),
            (UV, "uv --package lib", "f"),
            (UV, "pip -e '/app[web]'", "a b f"),
            (UV, "pdm --prod -G web", "a b f"),
            (poetry, "poetry", "a c"),
            (poetry, "poetry --only main -E web", "a b"),
            (poetry, "poetry --with docs --without dev", "a d"),
            ({"app/Pipfile.lock": lock}, "pipenv --system --deploy", "a==1"),
            ({"app/Pipfile": "[packages]\na = '*'\n[dev-packages]\nb = '>1'"}, "pipenv --dev", "a b>1"),
            ({"app/setup.cfg": "[options]\ninstall_requires =\n  a\n  b"}, "pip .", "a b"),
            ({"app/setup.py": "R = ['a']\nsetup(name='x', install_requires=R)"}, "pip .", "a"),
        ]:
            with self.subTest(command):
                self.assertEqual(self.lines(files, command), lines)

    def test_the_lock_file_stands_for_a_member_that_is_copied_later(self):
        files = {"app/pyproject.toml": "tool.uv.workspace.members = ['*']", "app/uv.lock": LOCK}
        self.assertEqual(self.lines(files, "uv --frozen --package web"), "a[x] b ; os_name == 'posix' c")
        self.assertEqual(self.lines(files, "uv --package web --no-dev"), "a[x] b ; os_name == 'posix'")
        self.assertIn("lacks other", self.follow(files, "uv --package other").obstacles[0][1])

    def test_a_plug_in_does_not_get_the_project_from_the_index(self):
        root = self.folder({"pyproject.toml": "project = {name = 'My_Shop', dependencies = ['plug-in']}"})
        with mock.patch.object(pipeline.snapshot, "update") as update:
            pipeline.build(pipeline.Job(root, TOOLS, root.parent / "work", is_check=True))
        self.assertIn("my-shop", update.call_args.args[0].skipped)

    def test_a_supervisor_is_no_program_of_the_image(self):
        folder = self.folder({"a-1.dist-info/entry_points.txt": "[console_scripts]\nsupervisord = a:b\nc = a:c"})
        self.assertEqual(programs.scripts_in(folder), {"c": "a:c"})

    def test_a_build_hook_gets_a_note(self):
        files = {"app/pyproject.toml": "project = {name = 'a', version = '1'}\n[tool.hatch.build.hooks.custom]"}
        self.assertRegex(self.follow(files, "pip .").notes[0], "^the build hooks of a do not run")

    def test_a_local_project_keeps_its_folder_and_scripts(self):
        self.assertEqual([local.name for local in self.follow(UV, "uv --no-install-project").projects], ["lib"])
        needs = self.follow(UV, "uv")
        shop, library = needs.projects
        self.assertEqual((shop.name, shop.paths, library.folder), ("my-shop", ["/app", "/app/src"], "/app/libs/x"))
        self.assertEqual(programs.scripts_of(shop.metadata["entry_points.txt"]), {"shop": "shop.cli:main"})
        self.assertIn("asks for Python >=3.10,<3.13", needs.notes[-1])

    def test_all_obstacles_are_listed_and_a_package_can_be_skipped(self):
        files = {"app/r.txt": "git+ssh://user:pw@example.com/x/thing.git@v1\n", "app/setup.py": "setup(**options)"}
        needs = self.follow(files, "pip -r r.txt", "pip --dry-run a", "pip -r missing.txt", "pip .")
        self.assertEqual([subject for subject, _ in needs.obstacles], ["thing", "--dry-run", "pip", "app"])
        self.assertNotIn("pw", str(needs.obstacles))
        needs.without(["Thing"])
        self.assertEqual(len(needs.obstacles), 3)

    def test_paths_stay_inside_the_image(self):
        outside = self.folder({"r.txt": "a", "a-1-py3-none-any.whl": "", "pyproject.toml": "project.name = 'a'"})
        wheel = (outside / "a-1-py3-none-any.whl").as_uri()
        for line in [f"-r {outside}/r.txt", f"-r {'../' * 20}{outside}/r.txt", f"a @ {wheel}", f"-e {outside}"]:
            with self.subTest(line):
                needs = self.follow({"app/r.txt": line}, "pip -r r.txt")
                self.assertEqual((needs.lines, needs.projects, len(needs.obstacles)), ([], [], 1))
        self.assertEqual(self.lines({"app/r.txt": f"-f {outside}"}, "pip -r r.txt"), "")

    def test_wishes_for_a_version_of_python(self):
        for wish in (">=3.9", "^3.10", "~=3.11", "3.14", "==3.14.*", ">=3.14.2", "<4", "~3.9 || >=3.11"):
            self.assertTrue(versions.allows(wish), wish)
        for wish in ("3.12", "~=3.12.1", ">=3.9,<3.14", "~3.11", "==3.13.*", ">=3.15"):
            self.assertFalse(versions.allows(wish), wish)
