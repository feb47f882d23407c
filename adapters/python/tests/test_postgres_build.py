"""What the build does for psycopg and psycopg2."""

from pathlib import Path

from builder import postgres
from builder.errors import BuildError
from builder.requirements import Requirements

from . import FolderTest

PSYCOPG = {"psycopg/__init__.py": "", "psycopg/pq/misc.py": "import os\nimport ctypes.util\n"}


class BuildTest(FolderTest):
    def test_the_requirements_name_distributions_with_wheels(self):
        for line, expected in [
            ("psycopg2==2.9.9 ; os_name == 'posix'", ["psycopg2-binary==2.9.9 ; os_name == 'posix'"]),
            ("psycopg[binary, pool]>=3", ["psycopg[pool]>=3"]),
            ("Psycopg[c]", ["Psycopg"]),
            ("psycopg_c==3.2.3", []),
            ("psycopg2-pool", ["psycopg2-pool"]),
            ("psycopg2-binary==2.9 --hash=sha256:0", ["psycopg2-binary==2.9 --hash=sha256:0"]),
        ]:
            found = postgres.with_wheels(Requirements(Path(), [line], [line]))
            self.assertEqual((found.lines, found.constraints), (expected, expected))

    def test_a_project_gets_only_the_part_for_its_driver(self):
        for files, parts in [
            ({"flask/__init__.py": ""}, []),
            (PSYCOPG | {"psycopg-3.2.3.dist-info/RECORD": ""}, ["pq", "wire"]),
            ({"psycopg2/__init__.py": "", "psycopg2_binary-2.9.9.dist-info/RECORD": ""}, ["extension", "wire"]),
        ]:
            folder = self.folder(files)
            postgres.adapt(folder)
            self.assertEqual(sorted(path.parent.name for path in folder.glob("minicloud_*/*/__init__.py")), parts)
            self.assertFalse(any("ctypes" in path.read_text() for path in folder.glob("psycopg/pq/*.py")))

    def test_an_unknown_release_is_refused(self):
        folder = self.folder(PSYCOPG | {"psycopg-3.0.18.dist-info/RECORD": ""})
        with self.assertRaisesRegex(BuildError, "^psycopg 3.0.18 is not supported: require 'psycopg>=3.1,<4'$"):
            postgres.adapt(folder)
