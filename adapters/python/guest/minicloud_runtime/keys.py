"""Reads the tables that say which settings of another tool are honoured. `host/keys` has their format.

A setting that is neither honoured nor harmless stops the program, unless the user has accepted it with `skip`.
"""

import os
from collections.abc import Iterable
from typing import NamedTuple

SKIP_VARIABLE = "MINICLOUD_SKIP"


class Entry(NamedTuple):
    key: str
    # `honoured`, `harmless` or `refused`.
    verdict: str
    text: str


class Table:
    def __init__(self, tool: str) -> None:
        self.tool = tool
        self.entries: list[Entry] = []
        verdict = text = ""
        for line in lines_of(f"{tool}.keys"):
            if line.startswith("["):
                verdict, _, text = line[1:].partition("]")
            else:
                self.entries += [Entry(key, verdict, text.strip()) for key in line.split()]

    def find(self, key: str) -> Entry | None:
        for entry in self.entries:
            if key.startswith(entry.key[:-1]) if entry.key.endswith("*") else key == entry.key:
                return entry
        return None

    def check(self, keys: Iterable[str]) -> None:
        """Ends the program with one line for each key that is an obstacle."""
        lines = []
        for key in keys:
            entry = self.find(key) or Entry(key, "refused", "remove it")
            if entry.verdict not in ("honoured", "harmless") and not is_skipped(self.tool, key):
                lines.append(refusal(self.tool, key, key, entry.text))
        if lines:
            raise SystemExit("\n".join(lines))

    def refuse(self, key: str, written: str, remedy: str) -> None:
        """Refuses one use of a key. Returns only if the user has accepted that."""
        if not is_skipped(self.tool, key):
            raise SystemExit(refusal(self.tool, key, written, remedy))


def lines_of(name: str) -> list[str]:
    with open(os.path.join(os.path.dirname(__file__), "tables", name), encoding="utf-8") as file:
        return [line.strip() for line in file if line.strip() and not line.startswith("#")]


def is_skipped(tool: str, key: str) -> bool:
    return f"{tool}:{key}" in map(str.strip, os.environ.get(SKIP_VARIABLE, "").split(","))


def refusal(tool: str, key: str, written: str, remedy: str) -> str:
    return f"'{written:.120}' of {tool} is not supported: {remedy}; to run without it, add '{tool}:{key}' to 'skip'"
