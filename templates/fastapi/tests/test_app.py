"""Tests the application with a database in a temporary file."""

import os
import sqlite3
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from app import app
from fastapi.testclient import TestClient


class NotesTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.environ["DATABASE_URL"] = f"{folder.name}/notes.db"

        with closing(sqlite3.connect(os.environ["DATABASE_URL"])) as database:
            for migration in sorted(Path(__file__).parent.parent.glob("migrations/*.sql")):
                database.executescript(migration.read_text())
        self.client = TestClient(app, follow_redirects=False)

    def test_a_note_from_the_form_appears_as_text(self):
        response = self.client.post("/notes", data={"text": "<b>milk</b>"})

        self.assertEqual((response.status_code, response.headers["Location"]), (303, "/"))
        self.assertIn("&lt;b&gt;milk&lt;/b&gt;", self.client.get("/").text)

    def test_the_api_lists_the_newest_note_first(self):
        responses = [self.client.post("/api/notes", json={"text": text}) for text in ("first", "second")]

        self.assertEqual([response.status_code for response in responses], [201, 201])
        self.assertEqual(self.client.get("/api/notes").json(), [responses[1].json(), responses[0].json()])

    def test_invalid_notes_are_rejected(self):
        for body in ({}, [], {"text": " "}, {"text": 1}, {"text": "x" * 1001}):
            self.assertEqual(self.client.post("/api/notes", json=body).status_code, 422)

        self.assertEqual(self.client.post("/notes", data={"text": ""}).status_code, 400)
        self.assertEqual(self.client.get("/api/notes").json(), [])

    def test_the_health_check_needs_no_database(self):
        del os.environ["DATABASE_URL"]

        self.assertEqual(self.client.get("/health").status_code, 200)
