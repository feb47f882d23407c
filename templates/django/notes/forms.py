"""Checks a new note."""

from django import forms
from django.core.files import File

from .models import Note

ATTACHMENT_MIB_MAX = 10


class NoteForm(forms.ModelForm):
    class Meta:
        model = Note
        fields = ("text", "attachment")

    def clean_attachment(self) -> File | None:
        file = self.cleaned_data["attachment"]
        if file and file.size > ATTACHMENT_MIB_MAX * 1024 * 1024:
            raise forms.ValidationError(f"An attachment can have at most {ATTACHMENT_MIB_MAX} MiB.")
        return file
