"""Packages without a wheel, and the list of all obstacles."""

import contextlib
import hashlib
import io
import os
import tarfile
from unittest import mock

from builder import componentize, packages, postgres
from builder.errors import Obstacles

from . import test_dependencies

BACKEND = """
import pathlib, zipfile

def build_wheel(folder, config_settings=None, metadata_directory=None):
    pathlib.Path({trace!r}).touch()
    with zipfile.ZipFile(folder + "/made-1.0-py3-none-any.whl", "w") as wheel:
        wheel.writestr("made.py", "")
        wheel.writestr("made-1.0.dist-info/METADATA", "Metadata-Version: 2.1\\nName: made\\nVersion: 1.0\\n")
        wheel.writestr("made-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr("made-1.0.dist-info/RECORD", "made.py,,\\n")
    return "made-1.0-py3-none-any.whl"
"""


class SourcesTest(test_dependencies.IndexTest):
    def source(self, name, files, version="1.0"):
        """Returns the hash of a new source archive."""
        path = self.index / f"{name}-{version}.tar.gz"
        files = {"PKG-INFO": f"Metadata-Version: 1.1\nName: {name}\nVersion: {version}\n", **files}
        with tarfile.open(path, "w:gz") as archive:
            for member, content in files.items():
                info = tarfile.TarInfo(f"{name}-{version}/{member}")
                info.size = len(content)
                archive.addfile(info, io.BytesIO(content.encode()))
        return hashlib.sha256(path.read_bytes()).hexdigest()

    def simple(self, name, script="", version="1.0", **more):
        files = {"setup.py": script, f"{name}.py": "", f"{name}.egg-info/top_level.txt": name}
        return self.source(name, files | more, version)

    def obstacles(self, *lines):
        with self.assertRaises(Obstacles) as caught:
            self.install(*lines)
        self.assertEqual(len(str(caught.exception).splitlines()), len(caught.exception.items))
        return dict(caught.exception.items)

    def test_modules_data_and_dependencies_come_from_the_archive(self):
        files = {
            "setup.py": "setup(package_dir={'': 'src'}, cmdclass={'test': Test})",
            "src/mail/__init__.py": "",
            "src/mail/templates/letter.txt": "Hello",
            "src/unlisted.py": "",
            "src/Mail.egg-info/top_level.txt": "mail\n",
            "src/Mail.egg-info/entry_points.txt": "[plugins]\nmail = mail:plugin\n",
            "src/Mail.egg-info/requires.txt": "a<2\n\n[:python_version < '3']\nold\n\n[x]\nb\n\n[y]\nc\n",
        }
        self.source("Mail", files)
        self.simple("a")
        self.simple("a", version="2.0")
        self.source("b", {"setup.py": "setup(py_modules=['b'])", "b.py": ""})

        found = self.install("mail[x]")

        self.assertEqual([(p.name, p.version) for p in found], [("a", "1.0"), ("b", "1.0"), ("mail", "1.0")])
        self.assertEqual((self.target / "mail/templates/letter.txt").read_text(), "Hello")
        self.assertTrue((self.target / "mail-1.0.dist-info/entry_points.txt").is_file())
        self.assertFalse((self.target / "unlisted.py").exists())

    def test_a_script_may_look_at_the_machine_if_its_choice_is_the_recorded_one(self):
        start = "needs = ['a>=1']\nif sys.version_info < (2, 7):\n needs.append('old')\n"
        self.simple("a")
        for name, middle in {"same": "", "more": "if NEW:\n needs += ['b']\n", "vague": "change(needs)\n"}.items():
            script = f"{start}{middle}setup(install_requires=needs)"
            self.simple(name, script, **{f"{name}.egg-info/requires.txt": "a>=1\n\n[x]\nb\n"})
        self.assertEqual(sorted(self.obstacles("same", "more", "vague")), ["more", "vague"])

    def test_the_hashes_of_the_project_count(self):
        digest = self.simple("a")
        self.assertEqual(len(self.install(f"a==1.0 --hash=sha256:{digest}")), 1)
        self.assertIn("hash", self.obstacles(f"a==1.0 --hash=sha256:{'0' * 64}")["a"])

    def test_a_build_script_runs_only_with_consent(self):
        trace = self.folder({}) / "trace"
        settings = "[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']"
        backend = BACKEND.format(trace=str(trace)).encode("ascii", "backslashreplace").decode()
        self.source("made", {"pyproject.toml": settings, "backend.py": backend})

        with mock.patch.dict(os.environ, MINICLOUD_RUN_SETUP="other"):
            self.assertRegex(self.obstacles("made")["made"], "MINICLOUD_RUN_SETUP=made$")
        self.assertFalse(trace.exists())

        with mock.patch.dict(os.environ, MINICLOUD_RUN_SETUP="other, Made"):
            self.assertEqual(self.install("made")[0].modules, ["made"])
        self.assertTrue(trace.exists())

    def test_all_obstacles_come_at_once(self):
        scripts = {
            "compiled": "setup(ext_modules=[Extension('x', ['x.c'])])",
            "converted": "extra = {}\nextra['use_2to3'] = True\nsetup(**extra)",
            "generated": "setup(cmdclass={'build_py': Generate})",
            "varying": "needs = ['a'] if sys.version_info < (3,) else []\nsetup(install_requires=needs)",
            "moved": "setup(package_dir={'': folder})",
            "ancient": "print 'hello'",
        }
        for name, script in scripts.items():
            self.simple(name, script)
        self.simple("escaping", **{"../outside.py": ""})
        self.source("lacking", {"lacking.egg-info/top_level.txt": "lacking"})
        (self.index / "broken-1.0.tar.gz").write_text("no archive")
        self.wheel("numpy", ["numpy/__init__.py"])
        self.wheel("cffi", ["cffi/__init__.py"])
        self.wheel("cryptography", ["cryptography/__init__.py"], requires=["cffi"])

        names = [*scripts, "escaping", "lacking", "broken", "numpy", "cryptography"]
        found = self.obstacles(*names)
        self.assertEqual(sorted(found), sorted(names))
        self.assertNotIn("RUN_SETUP", found["compiled"])
        self.assertIn("RUN_SETUP", found["generated"])

    def test_the_snapshot_completes_the_list(self):
        self.wheel("numpy", ["numpy/__init__.py"])
        self.wheel("rare", ["rare/__init__.py", "rare/_c.abi3.so"])
        self.wheel("squeeze", ["squeeze.py"], requires=["brotli"])
        self.wheel("brotli", ["brotli.py"])
        found = self.install("numpy", "rare", "squeeze")

        report = {package.name: {"error": None, "needs_extension": package.name == "rare"} for package in found}
        report["squeeze"]["error"] = "ModuleNotFoundError: No module named 'brotli'"
        with self.assertRaises(Obstacles) as caught:
            packages.judge(found, report)
        self.assertEqual([name for name, _ in caught.exception.items], ["numpy", "rare", "squeeze"])

    def test_an_import_that_must_fail_needs_no_snapshot(self):
        guarded = "try:\n    from . import _c\nexcept ImportError:\n    pass"
        for name, code in {"strict": "from ._c import run", "lenient": guarded}.items():
            files = {"__init__.py": f"import {name}.inner", "inner.py": code, "_c.abi3.so": ""}
            self.wheel(name, {f"{name}/{path}": text for path, text in files.items()})
        self.wheel("bare", ["bare.abi3.so"])

        with self.assertRaises(Obstacles) as caught, contextlib.redirect_stderr(io.StringIO()) as notes:
            packages.judge_without_snapshot(self.install("strict", "lenient", "bare"))
        self.assertEqual([name for name, _ in caught.exception.items], ["bare", "strict"])
        self.assertRegex(notes.getvalue(), "only a build shows .*: lenient\n")

    def test_a_framework_can_be_too_old(self):
        for version in ("1.10.5", "2.2"):
            self.wheel("django", ["django/__init__.py"], version=version)
        self.assertIn("use 2.2 or later", self.obstacles("django<2")["django"])
        self.assertEqual(len(self.install("django==2.2")), 1)

    def test_a_snapshot_that_is_too_large_loses_its_largest_packages(self):
        for name, size in {"django": 900, "large": 400, "middle": 300, "small": 200, "tiny": 1}.items():
            self.wheel(name, {f"{name}/__init__.py": "#" * size}, version="5.0")
        found = self.install("django", "large", "middle", "small", "tiny")
        self.assertEqual(componentize.largest(found, self.target), ["large", "middle"])

    def test_a_package_that_needs_cffi_only_on_windows_is_no_reason_to_refuse_it(self):
        self.wheel("cffi", ["cffi/__init__.py"])
        self.wheel("loop", ["loop.py"], requires=['cffi>=1; os_name == "nt" and implementation_name != "pypy"'])
        self.wheel("pycurl", ["pycurl.py"], requires=["cffi"])
        self.assertEqual([*self.obstacles("loop", "pycurl")], ["pycurl"])

    def test_servers_and_accelerators_are_left_out_with_one_note(self):
        self.simple("uwsgi", "setup(ext_modules=modules)")
        self.wheel("uvloop", ["uvloop/__init__.py"])
        with contextlib.redirect_stderr(io.StringIO()) as notes:
            self.assertEqual(self.install("uwsgi", "uvloop"), [])
        self.assertRegex(notes.getvalue(), r"\ALeaving out .*: uvloop, uwsgi\n\Z")

    def test_a_wheel_for_an_old_python_does_not_change_the_markers(self):
        self.wheel("fast", ["fast.py"], "cp37-cp37m-manylinux2014_x86_64")
        self.simple("fast", "setup(ext_modules=modules)")
        self.wheel("new", ["new.py"])
        found = self.install("fast", "new; python_version >= '3.13'")
        self.assertEqual([package.name for package in found], ["fast", "new"])

    def test_a_driver_in_c_is_replaced_whoever_requires_it(self):
        for name in ("psycopg2", "mysqlclient"):
            self.simple(name, "setup(ext_modules=modules)", version="2.9.9")
        for version in ("2.9.1", "2.9.9", "2.9.10"):
            self.wheel("psycopg2_binary", ["psycopg2/__init__.py"], version=version)
        self.wheel("pymysql", ["pymysql.py"])
        self.wheel("orm", ["orm.py"], requires=["psycopg2", "mysqlclient"])

        for lines, version in [(["orm"], "2.9.9"), (["orm", "psycopg2-binary==2.9.1"], "2.9.1")]:
            found = {package.name: package for package in self.install(*lines)}
            self.assertEqual(postgres.version_of(self.target, "psycopg2"), version)
            self.assertEqual((found["mysqlclient"].modules, found["pymysql"].modules), (["MySQLdb"], ["pymysql"]))
