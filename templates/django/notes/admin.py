"""The notes in the admin site."""

from django.contrib import admin

from .models import Note


@admin.register(Note)
class NoteAdmin(admin.ModelAdmin):
    list_display = ("text", "attachment", "created_at")
    search_fields = ("text",)
    date_hierarchy = "created_at"
