"""The codes, flags and widths of `strftime` in the GNU C library. That of WASI returns nothing for a pattern that has one."""

import re
from collections.abc import Callable

PORTABLE = "aAbBcCdDeFgGhHIjmMnprRsStTuUVwWxXyYzZ%"
FIELD = re.compile(r"%([-_0^#]*)(\d{0,3})[EO]?(.?)", re.DOTALL)
OTHER_FIELD = re.compile(f"%(?![{PORTABLE}])")
# The usual width of each number.
WIDTHS = dict.fromkeys("CdegHIklmMSUVWy", 2) | dict.fromkeys("GsuwY", 1) | {"j": 3}
# Each stands for a portable code in another form.
DERIVED = {"k": "H", "l": "I", "P": "p"}


def is_portable(pattern: str) -> bool:
    return not OTHER_FIELD.search(pattern.replace("%%", ""))


def formatted(pattern: str, text_of: Callable[[str], str]) -> str:
    """`text_of` returns the text for a portable code."""

    def field(match: re.Match[str]) -> str:
        flags, width, code = match.groups()
        if not code or DERIVED.get(code, code) not in PORTABLE:
            return match[0]

        text, filling = text_of(DERIVED.get(code, code)), re.sub("[#^]", "", flags)[-1:]
        if code in WIDTHS:
            digits = text.lstrip(" 0") or "0"
            usual = 0 if filling == "-" else WIDTHS[code]
            has_zeros = filling == "0" or not (filling or code in "ekl")
            return digits.rjust(max(int(width or 0), usual), "0" if has_zeros else " ")

        if code == "P" or ("#" in flags and code in "pZ"):
            text = text.lower()
        elif "^" in flags or ("#" in flags and code in "aAbBh"):
            text = text.upper()
        return text.rjust(int(width or 0), "0" if filling == "0" else " ")

    return FIELD.sub(field, pattern)
