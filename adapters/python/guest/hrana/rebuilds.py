"""Keeps the rows that refer to a table while a migration rebuilds it: create, copy, drop, rename.

The server enforces foreign keys, and `sqlite3` does not. With them, `DROP TABLE` runs the `ON DELETE` actions of all
rows. They can be switched only between transactions, so they are off from the start for all that Alembic runs. Any
other rebuild is refused if it would change such rows.
"""

import itertools
import re
import sys
from collections.abc import Callable, Iterable
from types import FrameType
from typing import Any

from .errors import OperationalError

TOKEN = re.compile(
    r"""--[^\n]*|/\*.*?(?:\*/|\Z)|((?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|\w+|\S)""", re.DOTALL
)
RELEVANT = re.compile(r"\b(?:TABLE|SELECT)\b", re.IGNORECASE)
FILLERS = ("if", "not", "exists", "temp", "temporary")
ALEMBIC_PREFIX = "_alembic_tmp_"
OFF = ("0", "off", "no", "false")

CHILDREN = """SELECT child.name, link."from" FROM sqlite_master AS child, pragma_foreign_key_list(child.name) AS link
WHERE child.type = 'table' AND link."table" = ? COLLATE NOCASE AND link.on_delete NOT IN ('NO ACTION', 'RESTRICT')
AND (? OR (SELECT foreign_keys FROM pragma_foreign_keys))"""

Query = Callable[[str, list[Any]], list[Any]]


class Rebuilds:
    """Follows the statements of one connection. Names are in lower case."""

    def __init__(self) -> None:
        self._created: set[str] = set()
        self._copied: set[str] = set()

    def check(self, sql: str, query: Query) -> None:
        """Raises an error if the statement would take the rows of another table with it."""
        if RELEVANT.search(sql) and (table := self._rebuilt_by(words_of(sql))):
            refuse_for_children(table, query, is_enforced=False)

    def check_script(self, parts: Iterable[str], query: Query) -> None:
        """Does the same for all statements of a script, before it begins."""
        old_names: dict[str, str] = {}
        is_enforced, in_transaction = None, False
        for words in map(words_of, parts):
            match words:
                case ["begin" | "savepoint", *_]:
                    in_transaction = True
                case ["commit" | "end" | "rollback"] | ["commit" | "end" | "rollback", "transaction"]:
                    in_transaction = False
                case ["pragma", "foreign_keys", _, value, *_] if not in_transaction:
                    is_enforced = value not in OFF
                case ["alter", "table", old, "rename", "to", new]:
                    old_names[new] = old_names.get(old, old)

            if (table := self._rebuilt_by(words)) and is_enforced is not False:
                refuse_for_children(old_names.get(table, table), query, is_enforced=bool(is_enforced))

    def _rebuilt_by(self, words: list[str]) -> str | None:
        """Returns the table that the statement drops after a copy, or whose rebuild it announces."""
        match [word for word in words[:8] if word not in FILLERS]:
            case ["drop", "table", table, *_] if table in self._copied:
                return table
            case ["create", "table", table, *_] if table.startswith(ALEMBIC_PREFIX):
                self._created.add(table)
                return table.removeprefix(ALEMBIC_PREFIX)
            case ["create", "table", table, *_]:
                self._created.add(table)
                self._copied.discard(table)
            case ["alter", "table", _, "rename", "to", table, *_]:
                self._copied.discard(table)
                return None
            case ["insert" | "replace", "into", table, *_] | ["insert", "or", _, "into", table, *_]:
                if table not in self._created:
                    return None
            case _:
                return None

        self._copied.update(name for word, name in itertools.pairwise(words) if word == "from")
        return None


def is_called_by_alembic() -> bool:
    frame: FrameType | None = sys._getframe() if "alembic" in sys.modules else None
    while frame and not frame.f_globals.get("__name__", "").startswith("alembic."):
        frame = frame.f_back
    return frame is not None


def refuse_for_children(table: str, query: Query, *, is_enforced: bool) -> None:
    """Without `is_enforced`, the setting of the connection decides."""
    for child, column in query(CHILDREN, [table, is_enforced]):
        if query(f"SELECT 1 FROM {quoted(child)} WHERE {quoted(column)} IS NOT NULL LIMIT 1", []):
            raise OperationalError(
                f"rebuilding the table {table} would delete or change the rows of {child} that refer to it: "
                "run PRAGMA foreign_keys = OFF before the transaction begins"
            )


def words_of(sql: str) -> list[str]:
    """Splits a statement into names, keywords and signs, and leaves out quotes and the schema `main`."""
    words: list[str] = []
    for token in filter(None, TOKEN.findall(sql)):
        if token == "." and words[-1:] == ["main"]:
            words.pop()
        elif token[0] in "'\"`[":
            words.append(token[1:-1].replace(token[0] * 2, token[0]).lower())
        else:
            words.append(token.lower())
    return words


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
