"""The packages whose usual versions are older than the Python of an image. Each function gets the module that it changes."""

import sys
from typing import Any


def django_context(module: Any) -> None:
    """Older versions copy a context with `copy(super())`, which fails in Python 3.14. The admin site needs such copies."""

    def copy_context(context: Any) -> Any:
        result = object.__new__(type(context))
        vars(result).update(vars(context), dicts=list(context.dicts))
        return result

    if sys.modules["django"].VERSION < (5, 2, 8):
        module.BaseContext.__copy__ = copy_context


CHANGES = {"django.template.context": django_context}
