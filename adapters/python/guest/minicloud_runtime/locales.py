"""Makes `locale.setlocale` fail for a locale that the image lacks, as it does on Linux.

The C library of WASI accepts every name, and still formats and sorts as in the locale C.
"""

import _locale
import locale
import os
import re

from . import keys

PLAIN = re.compile(r"(?i)(C|POSIX)(\.utf-?8)?")
# The other categories change no results: text is always UTF-8, and the messages of the C library are only diagnostics.
CATEGORIES = ("LC_NUMERIC", "LC_TIME", "LC_COLLATE", "LC_MONETARY")

original = _locale.setlocale


def install() -> None:
    vars(_locale).update(setlocale=setlocale)
    vars(locale).update(_setlocale=setlocale)


def setlocale(category: int, name: str | None = None, /) -> str:
    if name is None:
        return original(category)

    for variable in CATEGORIES:
        if category in (locale.LC_ALL, getattr(locale, variable)):
            wanted = name or next(filter(None, map(os.environ.get, ("LC_ALL", variable, "LANG"))), "C")
            # The answer for LC_ALL lists all categories, and a program can pass it back. The first is LC_CTYPE.
            parts = wanted.split(";")[1:5] or [wanted]
            if not all(map(PLAIN.fullmatch, parts)) and not keys.is_skipped("python", "locale"):
                remedy = "format and sort with a package such as Babel"
                raise locale.Error(keys.refusal("python", "locale", f"the locale {wanted}", remedy))
    return original(category, name)
