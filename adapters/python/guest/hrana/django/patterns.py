r"""Translates a regular expression of Python into the syntax of the server, which is that of Rust's `regex`.

The two read some texts differently, such as `$`, `\<` and `[a&&b]`. So this writes the pattern anew from Python's own
parse tree.
"""

import functools
import importlib
import re
from typing import Any

from ..errors import NotSupportedError, OperationalError

FLAGS = {re.IGNORECASE: "i", re.MULTILINE: "m", re.DOTALL: "s"}
FIXED = {
    "AT_BEGINNING": "^",
    "AT_BEGINNING_STRING": r"\A",
    "AT_BOUNDARY": r"\b",
    "AT_END_STRING": r"\z",
    "AT_NON_BOUNDARY": r"\B",
    "CATEGORY_DIGIT": r"\d",
    "CATEGORY_NOT_DIGIT": r"\D",
    "CATEGORY_NOT_SPACE": r"[^\s\x1c-\x1f]",
    "CATEGORY_NOT_WORD": r"\W",
    "CATEGORY_SPACE": r"[\s\x1c-\x1f]",
    "CATEGORY_WORD": r"\w",
}
UNSUPPORTED = (
    "the database server has no regular expressions with look-around, back references, atomic groups, possessive "
    "repetition or the flag ASCII: simplify the pattern, or filter in Python"
)


@functools.lru_cache(maxsize=128)
def translate(pattern: str) -> str:
    try:
        tree = importlib.import_module("re._parser").parse(pattern)
    except re.error as error:
        raise OperationalError(f"invalid regular expression {pattern!r}: {error}") from None
    return group(tree, tree.state.flags, 0)


def group(tree: Any, flags: int, outer_flags: int) -> str:
    if flags & re.ASCII:
        raise NotSupportedError(UNSUPPORTED)
    added = "".join(letter for flag, letter in FLAGS.items() if flags & ~outer_flags & flag)
    removed = "".join(letter for flag, letter in FLAGS.items() if outer_flags & ~flags & flag)
    return f"(?{added}{'-' if removed else ''}{removed}:{sequence(tree, flags)})"


def sequence(tree: Any, flags: int) -> str:
    return "".join(item(str(kind), value, flags) for kind, value in tree)


def item(kind: str, value: Any, flags: int) -> str:
    match kind:
        case "LITERAL":
            return character(value)
        case "NOT_LITERAL":
            return f"[^{character(value)}]"
        case "RANGE":
            return "-".join(map(character, value))
        case "ANY":
            return "."
        case "NEGATE":
            return "^"
        case "IN":
            return f"[{sequence(value, flags)}]"
        case "BRANCH":
            return f"(?:{'|'.join(sequence(branch, flags) for branch in value[1])})"
        case "SUBPATTERN":
            return group(value[3], (flags | value[1]) & ~value[2], flags)
        # Whether a text matches does not depend on greed.
        case "MAX_REPEAT" | "MIN_REPEAT":
            least, most, tree = value
            return f"{sequence(tree, flags) if len(tree) == 1 else group(tree, flags, flags)}{times(least, most)}"
        # In Python, `$` also matches before a line break at the end.
        case "AT" if str(value) == "AT_END":
            return "$" if flags & re.MULTILINE else r"(?:\n?\z)"
        case "AT" | "CATEGORY":
            return FIXED[str(value)]
    raise NotSupportedError(UNSUPPORTED)


def times(least: int, most: Any) -> str:
    return f"{{{least},{'' if str(most) == 'MAXREPEAT' else most}}}"


def character(code: int) -> str:
    text = chr(code)
    if text in r"\.+*?()|[]{}^$#&-~":
        return "\\" + text
    return text if text.isprintable() and text != ":" else f"\\x{{{code:x}}}"
