"""Adds the next number to a table for ever. Only the locks of SQLite keep two writers from adding the same one."""

import os
import sqlite3
import sys
import time

database = sqlite3.connect("/data/numbers.sqlite3", timeout=600, isolation_level=None)
database.execute("CREATE TABLE IF NOT EXISTS numbers (number, writer)")

if sys.argv[1:] == ["check"]:
    assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
    rows = database.execute("SELECT number, writer FROM numbers ORDER BY number").fetchall()
    assert [number for number, _ in rows] == list(range(1, len(rows) + 1)), rows
    print(len(rows), len({writer for _, writer in rows}))
    sys.exit()

writer = os.urandom(8).hex()
while True:
    database.execute("BEGIN IMMEDIATE")
    ((number,),) = database.execute("SELECT count(*) + 1 FROM numbers").fetchall()
    database.execute("INSERT INTO numbers VALUES (?, ?)", (number, writer))
    time.sleep(0.03)
    database.execute("COMMIT")
    time.sleep(0.1)
