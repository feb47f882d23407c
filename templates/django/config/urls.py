"""The routes."""

from django.contrib import admin
from django.urls import path
from notes import views

urlpatterns = [
    path("", views.page, name="page"),
    path("api/notes", views.api),
    path("media/<path:name>", views.attachment),
    path("health", views.health),
    path("admin/", admin.site.urls),
]
