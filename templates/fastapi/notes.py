"""The notes, and the database that stores them."""

import os
import sqlite3
from contextlib import closing
from datetime import datetime
from typing import Annotated, Any

from pydantic import BaseModel, StringConstraints

MAX_LENGTH = 1000
PAGE_SIZE = 50


class NewNote(BaseModel):
    text: Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=MAX_LENGTH)]


class Note(BaseModel):
    id: int
    text: str
    created_at: datetime


def newest() -> list[Note]:
    return query("SELECT id, text, created_at FROM notes ORDER BY id DESC LIMIT ?", PAGE_SIZE)


def add(note: NewNote) -> Note:
    return query("INSERT INTO notes (text) VALUES (?) RETURNING id, text, created_at", note.text)[0]


def query(sql: str, *parameters: object) -> list[Note]:
    with closing(connect()) as database:
        rows = database.execute(sql, parameters)
        return [Note(id=number, text=text, created_at=created_at) for number, text, created_at in rows]


def connect() -> Any:
    """Opens DATABASE_URL: a server, or a file on your machine. Each statement commits by itself."""
    url = os.environ["DATABASE_URL"]
    if "://" not in url:
        return sqlite3.connect(url, isolation_level=None)

    # `minicloud build` supplies this driver. It has the same interface as sqlite3.
    import hrana  # type: ignore[import-not-found]

    return hrana.connect(url, token=os.environ.get("DATABASE_TOKEN"), isolation_level=None)
