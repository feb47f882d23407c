"""A list of notes: a page with a form, and the same data as JSON."""

import json

from django.http import FileResponse, HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import get_object_or_404, redirect, render
from django.views.decorators.csrf import csrf_exempt

from .forms import NoteForm
from .models import Note

PAGE_SIZE = 50
JSON_FIELDS = ("id", "text", "created_at")


def page(request: HttpRequest) -> HttpResponse:
    form = NoteForm(request.POST, request.FILES) if request.method == "POST" else NoteForm()
    if form.is_valid():
        form.save()
        return redirect("page")

    context = {"form": form, "notes": Note.objects.all()[:PAGE_SIZE]}
    return render(request, "notes/index.html", context, status=400 if form.errors else 200)


# The API uses no cookies. Remove the exemption if you add a login to it.
@csrf_exempt
def api(request: HttpRequest) -> HttpResponse:
    if request.method != "POST":
        return JsonResponse(list(Note.objects.values(*JSON_FIELDS)[:PAGE_SIZE]), safe=False)

    try:
        text = json.loads(request.body)["text"]
        text.encode()
    except (ValueError, LookupError, TypeError, AttributeError):
        return JsonResponse({"error": 'Send JSON such as {"text": "milk"}.'}, status=400)

    form = NoteForm({"text": text})
    if not form.is_valid():
        return JsonResponse({"error": form.errors["text"][0]}, status=400)
    note = form.save()
    return JsonResponse({name: getattr(note, name) for name in JSON_FIELDS}, status=201)


def attachment(request: HttpRequest, name: str) -> FileResponse:
    """Sends the file as a download, so that a browser never runs an uploaded page."""
    note = get_object_or_404(Note, attachment=name)
    return FileResponse(note.attachment.open(), as_attachment=True)


def health(request: HttpRequest) -> HttpResponse:
    return HttpResponse("ok\n", content_type="text/plain")
