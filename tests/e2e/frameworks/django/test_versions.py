"""What an old version of Django does not do on a new Python by itself."""

import unittest

import common  # noqa: F401 - has the settings
from django.template import Context


class Versions(unittest.TestCase):
    def test_a_context_can_be_copied_as_in_the_admin_site(self):
        original = Context({"tea": 1}, autoescape=False)
        copy = original.new({"milk": 2})

        self.assertEqual((type(copy), copy.autoescape, copy["milk"]), (Context, False, 2))
        self.assertEqual((original["tea"], "milk" in original), (1, False))
