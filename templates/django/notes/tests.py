"""Tests the application with a database in memory."""

import tempfile

from django.core.files.uploadedfile import SimpleUploadedFile
from django.test import TestCase

from .models import Note


class NotesTest(TestCase):
    def post_json(self, body):
        return self.client.post("/api/notes", body, content_type="application/json")

    def test_a_note_from_the_form_appears_as_text(self):
        self.assertRedirects(self.client.post("/", {"text": "<b>milk</b>"}), "/")
        self.assertContains(self.client.get("/"), "&lt;b&gt;milk&lt;/b&gt;")

    def test_an_attachment_is_a_download(self):
        with tempfile.TemporaryDirectory() as folder, self.settings(MEDIA_ROOT=folder):
            self.client.post("/", {"text": "list", "attachment": SimpleUploadedFile("list.html", b"milk")})
            response = self.client.get(Note.objects.get().attachment.url)

            self.assertEqual(response.getvalue(), b"milk")
            self.assertEqual(response["Content-Disposition"], 'attachment; filename="list.html"')

    def test_the_api_lists_the_newest_note_first(self):
        responses = [self.post_json({"text": text}) for text in ("first", "second")]

        self.assertEqual([response.status_code for response in responses], [201, 201])
        self.assertEqual(self.client.get("/api/notes").json(), [responses[1].json(), responses[0].json()])

    def test_invalid_notes_are_rejected(self):
        for body in ({}, [], {"text": " "}, {"text": 1}, {"text": "x" * 1001}):
            self.assertEqual(self.post_json(body).status_code, 400)

        self.assertEqual(self.client.post("/", {"text": ""}).status_code, 400)
        self.assertEqual(self.client.get("/api/notes").json(), [])
