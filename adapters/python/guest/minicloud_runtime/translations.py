"""Lets Django's command `compilemessages` work without the program `msgfmt`. polib compiles the catalogs."""

import importlib
from typing import Any


def django(module: Any) -> None:
    module.find_command = lambda name: name
    module.popen_wrapper = msgfmt


def msgfmt(words: list[Any]) -> tuple[str, str, int]:
    """Returns the output, the errors and the exit status of a command that ends with `-o TARGET SOURCE`."""
    target, source = map(str, words[-2:])
    try:
        catalog = importlib.import_module("polib").pofile(source)
        for entry in catalog if "-f" in words else []:
            entry.flags = [flag for flag in entry.flags if flag != "fuzzy"]
        catalog.save_as_mofile(target)
    except (OSError, ValueError) as error:
        return "", f"{source}: {error}", 1
    return "", "", 0
