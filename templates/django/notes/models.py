"""The tables. After a change, run `manage.py makemigrations`."""

from django.db import models


class Note(models.Model):
    text = models.CharField(max_length=1000)
    attachment = models.FileField(upload_to="attachments", blank=True, db_index=True)
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering = ("-id",)

    def __str__(self) -> str:
        return self.text
