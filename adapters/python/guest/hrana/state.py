"""What `sqlite3` keeps for a connection, and a server only for a stream: settings, and the effect of the last change.

A connection closes its stream whenever it can, so it carries these over to the next one.
"""

import re
from typing import Any

from .errors import NotSupportedError
from .rebuilds import is_called_by_alembic

QUOTES_AND_COMMENTS = re.compile(r"""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?(?:\*/|\Z)""", re.DOTALL)
# What these statements create exists only as long as the stream.
TEMPORARY = re.compile(r"\s*(?:CREATE\s+TEMP|CREATE\s[\w\s]*\btemp\s*\.|ATTACH\b)", re.IGNORECASE)
SETTING = re.compile(
    r"\s*PRAGMA\s+(?:main\s*\.\s*)?(analysis_limit|automatic_index|busy_timeout|case_sensitive_like|cell_size_check"
    r"|foreign_keys|ignore_check_constraints|legacy_alter_table|max_page_count|query_only|read_uncommitted"
    r"|recursive_triggers|reverse_unordered_selects|secure_delete|trusted_schema)\s*[=(]",
    re.IGNORECASE,
)
COUNTER = re.compile(r"\b(last_insert_rowid|changes|total_changes)\s*\(\s*\)", re.IGNORECASE)
CARRIED = re.compile(r"\(/\*<(\w+\s*\(\s*\))\*/.*?/\*>\*/\)", re.DOTALL)

AFTER_SCRIPT = "SELECT foreign_keys, last_insert_rowid(), changes(), total_changes() FROM pragma_foreign_keys"


class State:
    def __init__(self) -> None:
        self.settings: dict[str, str] = {}
        # Whether the stream has its foreign keys off for Alembic.
        self.is_migrating = False
        self.has_temporary_objects = False
        self.last_insert_rowid = 0
        self.changes = 0
        self.has_changes = False
        self.has_changes_in_closed_stream = False

    def open_stream(self, *, only_selects: bool) -> list[str]:
        """Returns the statements with which a new stream must begin."""
        self.has_changes_in_closed_stream = self.has_changes
        self.is_migrating = False
        return [sql for name, sql in self.settings.items() if not (only_selects and name == "foreign_keys")]

    def follow_alembic(self) -> list[str]:
        """Returns what must precede a transaction, unless the application has decided about foreign keys."""
        if "foreign_keys" in self.settings or self.is_migrating == is_called_by_alembic():
            return []
        self.is_migrating = not self.is_migrating
        return [f"PRAGMA foreign_keys = {'OFF' if self.is_migrating else 'ON'}"]

    def note_setting(self, sql: str, *, in_transaction: bool) -> None:
        if setting := SETTING.match(code_of(sql)):
            name = setting[1].lower()
            # SQLite ignores this one inside a transaction.
            if not (in_transaction and name == "foreign_keys"):
                self.settings[name] = sql

    def note_change(self, result: dict[str, Any]) -> None:
        self.changes = result["affected_row_count"]
        self.has_changes = self.has_changes or self.changes > 0
        # A new stream has 0 until it has inserted a row.
        self.last_insert_rowid = int(result.get("last_insert_rowid") or 0) or self.last_insert_rowid

    def note_script(self, parts: list[str], row: list[Any]) -> None:
        """Takes the result of `AFTER_SCRIPT`."""
        foreign_keys, rowid, changes, total = row
        settings = (SETTING.match(code_of(part)) for part in parts)
        if any(setting and setting[1].lower() == "foreign_keys" for setting in settings):
            self.settings["foreign_keys"] = f"PRAGMA foreign_keys = {foreign_keys}"
        if total:
            self.note_change({"affected_row_count": changes, "last_insert_rowid": rowid})
            self.has_changes = True

    def with_counters(self, sql: str, *, has_stream: bool) -> str:
        """Makes `last_insert_rowid()` and `changes()` return the values of earlier streams, until there are newer ones."""
        if not COUNTER.search(sql):
            return sql
        code = code_of(sql)
        # A trigger or a view keeps its text, and calls the function later.
        if re.match(r"\s*(?:CREATE|ALTER)\b", code, re.IGNORECASE):
            return sql

        for call in reversed(list(COUNTER.finditer(code))):
            name = call[1].lower()
            if name == "last_insert_rowid":
                value = f"coalesce(nullif(last_insert_rowid(), 0), {self.last_insert_rowid})"
            elif name == "changes":
                value = f"iif(total_changes(), changes(), {self.changes})"
            elif self.has_changes_in_closed_stream if has_stream else self.has_changes:
                raise NotSupportedError("total_changes() forgets committed changes: use rowcount and lastrowid")
            else:
                continue
            sql = f"{sql[: call.start()]}(/*<{call[0]}*/{value}/*>*/){sql[call.end() :]}"
        return sql


def column_name(name: str | None) -> str | None:
    """SQLite names a column after its expression, which `with_counters` may have changed."""
    return CARRIED.sub(r"\1", name) if name else name


def code_of(sql: str) -> str:
    """Replaces each quoted text and comment with spaces of the same length."""
    return QUOTES_AND_COMMENTS.sub(lambda found: " " * len(found[0]), sql)


def parts_of(script: str) -> list[str]:
    """Splits a script at its semicolons, including those in the body of a trigger."""
    parts, start = [], 0
    for code in code_of(script).split(";"):
        parts.append(script[start : start + len(code)])
        start += len(code) + 1
    return parts
