"""The line that says why an application did not start."""

import errno
import unittest

from minicloud_runtime.advice import READ_ONLY, explain


class AdviceTest(unittest.TestCase):
    def test_usual_causes_get_advice(self):
        for error, ending in [
            (ModuleNotFoundError("no", name="requests"), "add its package to the dependencies"),
            (ModuleNotFoundError("no", name="_ctypes"), "avoid the code that imports it"),
            (OSError(errno.EROFS, "refused", "/app/instance"), READ_ONLY),
            (RuntimeError("unable to open database file\n(Background on this error)"), READ_ONLY),
        ]:
            self.assertTrue(explain(error).endswith(ending), explain(error))

    def test_other_errors_are_only_shortened(self):
        for error, line in [
            (OSError(errno.EACCES, "no egress"), "PermissionError: [Errno 13] no egress"),
            (ValueError("no such table\n[SQL: SELECT 1]"), "ValueError: no such table"),
            (RuntimeError("Traceback (most recent call last):\n  File\nKeyError: 'A'\n"), "KeyError: 'A'"),
        ]:
            self.assertEqual(explain(error), line)
