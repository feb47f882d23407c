"""A list of notes: a page with a form, and the same data as JSON."""

from pathlib import Path
from typing import Annotated

import notes
from fastapi import FastAPI, Form, Request
from fastapi.responses import PlainTextResponse, RedirectResponse, Response
from fastapi.staticfiles import StaticFiles
from fastapi.templating import Jinja2Templates
from pydantic import ValidationError

FOLDER = Path(__file__).parent
templates = Jinja2Templates(directory=FOLDER / "templates")

app = FastAPI(title="example-app")
app.mount("/static", StaticFiles(directory=FOLDER / "static"), name="static")


def render(request: Request, error: str | None = None) -> Response:
    context = {"notes": notes.newest(), "max_length": notes.MAX_LENGTH, "error": error}
    return templates.TemplateResponse(request, "index.html", context, status_code=400 if error else 200)


@app.get("/", include_in_schema=False)
def page(request: Request) -> Response:
    return render(request)


@app.post("/notes", include_in_schema=False)
def submit_form(request: Request, text: Annotated[str, Form()] = "") -> Response:
    try:
        note = notes.NewNote(text=text)
    except ValidationError:
        return render(request, f"A note needs a text of 1 to {notes.MAX_LENGTH} characters.")
    notes.add(note)
    return RedirectResponse("/", 303)


@app.get("/api/notes")
def list_notes() -> list[notes.Note]:
    return notes.newest()


@app.post("/api/notes", status_code=201)
def create_note(note: notes.NewNote) -> notes.Note:
    return notes.add(note)


@app.get("/health", response_class=PlainTextResponse)
async def health() -> str:
    return "ok\n"
