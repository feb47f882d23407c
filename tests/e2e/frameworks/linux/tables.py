"""Compares the tables of the adapter, whose folder is the first argument, with the settings of the real servers."""

import inspect
import re
import subprocess
import sys

from gunicorn.config import KNOWN_SETTINGS
from uvicorn import Config as UvicornConfig
from waitress.adjustments import Adjustments
from werkzeug.serving import run_simple

sys.path.insert(0, sys.argv[1])
from minicloud_runtime import keys


def compare(tool, real, *, own=(), is_complete=True):
    """A key that the real program lacks is a mistake. The default for the others is to refuse them."""
    table = keys.Table(tool)
    unused = [entry.key for entry in table.entries if not any(table.find(key) == entry for key in [*real, *own])]
    assert not unused, f"{tool} has no such settings: {unused}"

    unlisted = [key for key in real if table.find(key) is None]
    assert not (is_complete and unlisted), f"these settings of {tool} need a verdict: {unlisted}"
    for key in unlisted:
        try:
            table.check([key])
        except SystemExit:
            continue
        raise AssertionError(f"{tool}:{key} is dropped")


if sys.argv[2] == "uwsgi":
    text = subprocess.run(
        ["uwsgi_python3", "--plugin", "http", "--help"], capture_output=True, text=True, check=False
    ).stdout
    names = [name for pair in re.findall(r"(?m)^\s+(?:-(\w)\|)?--(\S+)", text) for name in pair if name]
    assert len(names) > 500
    # Debian 12 has a release without these two.
    compare("uwsgi", names, own=["py-call-fork-hooks", "max-requests-delta"], is_complete=False)
else:
    listed = {words[0].partition("=")[0]: words[2:] for words in map(str.split, keys.lines_of("gunicorn.options"))}
    assert listed == {it.name: list(it.cli or []) for it in KNOWN_SETTINGS} | {"version": ["-v", "--version"]}
    compare("gunicorn", listed)
    compare("uvicorn", inspect.signature(UvicornConfig).parameters)
    compare("waitress", dict(Adjustments._params), own=["app", "call", "_quiet"])
    compare("werkzeug", inspect.signature(run_simple).parameters)
