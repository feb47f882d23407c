"""Collects the settings of uWSGI from its variables, its command line and its ini files."""

import os
import re
from typing import NamedTuple

from .. import keys

TABLE = keys.Table("uwsgi")
Settings = dict[str, list[str]]

ALIASES = {"w": "module", "wsgi": "module", "file": "wsgi-file", "p": "processes", "workers": "processes"}
ALIASES |= {"s": "socket", "M": "master", "H": "home", "pp": "pythonpath", "python-path": "pythonpath"}
ALIASES |= {"t": "harakiri", "R": "max-requests"}
OFF = ("false", "off", "no", "n", "0")
# No value follows these on a command line.
FLAGS = {"master", "enable-threads", "die-on-term", "vacuum", "lazy-apps", "need-app", "single-interpreter", "strict"}
FILES_MAX = 16
# A variable in the value, which starts with `$`, is not supported.
HEADER_RULE = re.compile(r"(\S*)\s+add-?header:([\w-]+):\s*([^$]*)")

placeholders: set[str] = set()


class Header(NamedTuple):
    paths: re.Pattern[str]
    name: str
    value: str


def read(arguments: list[str]) -> Settings:
    settings: Settings = {}
    for name, value in os.environ.items():
        if name.startswith("UWSGI_"):
            add(settings, name.removeprefix("UWSGI_").lower().replace("_", "-"), value)

    words = list(arguments)
    while words:
        word = words.pop(0)
        name, equals, value = word.lstrip("-").partition("=")
        if not word.startswith("-"):
            name, value = "ini", word
        elif not equals:
            has_value = ALIASES.get(name, name) not in FLAGS and words and not words[0].startswith("-")
            has_value = has_value and (name == "ini" or not words[0].endswith(".ini"))
            value = words.pop(0) if has_value else "true"
        add(settings, name, value)

    # A file can define a name of its own, only to use its value elsewhere.
    return {name: values for name, values in settings.items() if name not in placeholders or TABLE.find(name)}


def switched_on(settings: Settings) -> list[str]:
    return [name for name, values in settings.items() if any(value.lower() not in OFF for value in values)]


def size_of(text: str) -> int:
    match = re.fullmatch(r"(?i)([0-9]+)([kmg]?)", text)
    if not match:
        raise SystemExit(f"uwsgi: invalid size '{text}': use a number of bytes")
    return int(match[1]) << 10 * " kmg".index(match[2].lower() or " ")


def take_headers(settings: Settings) -> list[Header]:
    """Removes `add-header`, and the routing rules that only add a header."""
    rules = [f" addheader:{value}" for value in settings.pop("add-header", [])] + settings.pop("route", [])
    headers = []
    for rule in rules:
        match = HEADER_RULE.fullmatch(rule)
        try:
            headers += [Header(re.compile(match[1]), match[2], match[3])] if match else []
        except re.error:
            match = None
        if not match:
            settings.setdefault("route", []).append(rule)
    return headers


def add(settings: Settings, name: str, value: str) -> None:
    settings.setdefault(ALIASES.get(name, name), []).append(value)
    if name == "ini":
        if len(settings[name]) > FILES_MAX:
            raise SystemExit(f"uwsgi: {value} includes itself: remove that line")
        read_file(settings, value)


def read_file(settings: Settings, location: str) -> None:
    path, _, wanted = location.partition(":")
    if not path.endswith(".ini"):
        raise SystemExit(f"uwsgi: cannot read {location}: use an ini file")
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            lines = [line.strip() for line in file]
    except OSError as error:
        raise SystemExit(f"uwsgi: cannot read {path}: {error.strerror}") from None

    section, is_active, variable = "", True, ""
    for line in lines:
        if line.startswith("["):
            section = line.strip("[]")
        elif line and line[0] not in "#;" and section == (wanted or "uwsgi"):
            name, _, value = (part.strip() for part in line.partition("="))
            if name in ("if-env", "if-not-env"):
                wanted_name, equals, expected = value.partition("=")
                variable = os.environ.get(wanted_name, "")
                is_set = variable == expected if equals else wanted_name in os.environ
                is_active = is_set == (name == "if-env")
            elif name == "endif":
                is_active = True
            elif name.startswith(("if-", "for")) and not name.startswith("force"):
                raise SystemExit(f"uwsgi: '{name}' in {path} is not supported: write the settings without it")
            elif is_active:
                add(settings, name, expand(value.replace("%(_)", variable), settings, path))


def expand(value: str, settings: Settings, path: str) -> str:
    def replace(match: re.Match[str]) -> str:
        if match[1]:
            return os.environ.get(match[1], "")
        if match[2]:
            placeholders.add(match[2])
            return settings.get(match[2], [match[0]])[-1]
        return {"%d": os.path.dirname(os.path.abspath(path)) + "/", "%v": os.getcwd(), "%k": "1"}[match[0]]

    return re.sub(r"\$\((\w+)\)|%\(([\w-]+)\)|%[dvk]", replace, value)
