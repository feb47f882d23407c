"""The line that follows the traceback of a program."""

import errno
import os
import unittest

from minicloud_runtime.advice import NO_GREENLET, NO_PROCESSES, advice_for


class AdviceTest(unittest.TestCase):
    def test_usual_causes_get_advice(self):
        for error, ending in [
            (ModuleNotFoundError("no", name="requests"), "add its package to the dependencies"),
            (ModuleNotFoundError("no", name="_ctypes"), "avoid the code that imports it"),
            (AttributeError("no", name="execvp", obj=os), NO_PROCESSES),
            (OSError(errno.ENOTSUP, "wasi does not support processes."), NO_PROCESSES),
            (ValueError("the greenlet library is required to use this function."), NO_GREENLET),
            (MemoryError(), "or --limit-memory"),
            (RuntimeError("Was __classcell__ propagated to type.__new__?"), "require a newer version of it"),
        ]:
            self.assertTrue(advice_for(error).endswith(ending), error)

    def test_other_errors_get_none(self):
        for error in [OSError(errno.EACCES, "no egress"), AttributeError("no", name="fork", obj=self)]:
            self.assertIsNone(advice_for(error))
