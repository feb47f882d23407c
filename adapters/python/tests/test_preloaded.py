"""Which packages a task must import again."""

import datetime
import time
import types
import unittest
from unittest import mock

from minicloud_runtime import preloaded


class TimeTest(unittest.TestCase):
    def has_time(self, value):
        module = types.ModuleType("package")
        module.value = value
        with mock.patch.object(preloaded, "began_at", time.time() - 5):
            return preloaded.has_time_of_build(module)

    def test_a_module_with_the_present_time_is_found(self):
        now = datetime.datetime.now(datetime.UTC)
        for value in (time.time(), int(time.time() * 1000), time.time_ns(), now, now.date(), time.gmtime()):
            self.assertTrue(self.has_time(value), value)

    def test_constants_are_not_mistaken_for_it(self):
        for value in (2**31 - 1, 10**400, float("nan"), "2027", datetime.date.min, datetime.datetime.max):
            self.assertFalse(self.has_time(value), value)
