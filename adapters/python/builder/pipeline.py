"""The steps of a build, with the quick checks first."""

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from . import (
    application,
    consent,
    errors,
    files,
    installs,
    options,
    programs,
    requirements,
    selection,
    snapshot,
    syntax,
)
from .errors import BuildError, Obstacles
from .project import Project

REPORT = "report.json"
# The message about any other subject offers to skip it.
NO_PACKAGES = ("dependencies", *options.KNOWN)
NO_DETECTION = "this image was built from a Dockerfile: name its program in the command, such as gunicorn app:app"


class Job(NamedTuple):
    project: Path
    tools: Path
    work: Path
    app: str | None = None
    skipped: Sequence[str] = ()
    # The installations of a Dockerfile, which also chooses the files.
    installs: Path | None = None
    is_check: bool = False


class Detection(NamedTuple):
    entry: application.Entry | None
    problem: str = ""
    is_from_procfile: bool = False


def build(job: Job) -> None:
    job.work.mkdir(parents=True, exist_ok=True)
    with files.locked(job.work / "lock"):
        (job.work / REPORT).unlink(missing_ok=True)
        (job.work / REPORT).write_text(json.dumps(run(job)))


def run(job: Job) -> dict[str, Any]:
    """Returns the report."""
    sources: dict[str, Path] = {}
    if job.installs:
        detection, needs = Detection(None, NO_DETECTION), installs.read(job.installs)
    else:
        project = Project(job.project)
        sources = selection.select(job.project, job.work)
        detection, needs = detect(project, sources, job.app), requirements.collect(project)
        if detection.problem:
            needs.notes.append(f"{detection.problem}; until then, the image needs a command")
    # A name with a colon is a setting of a tool, and no package.
    wanted = needs.without([*(name for name in job.skipped if ":" not in name), *programs.LEFT_OUT])
    # A plug-in can require the project itself, which the index may lack or have in another version.
    wanted = wanted._replace(skipped=(*wanted.skipped, *(local.name for local in needs.projects)))

    changed = files.changed(sources, job.work / "files")
    syntax.check({name: data for name, data in changed.items() if name.endswith(".py")}, job.tools)
    scripts = install(job, wanted, needs.obstacles)
    if (job.work / snapshot.NOTES).is_file():
        needs.notes += json.loads((job.work / snapshot.NOTES).read_bytes())
    for local in needs.projects:
        scripts |= programs.scripts_of(local.metadata.get("entry_points.txt", ""))

    if not job.is_check and not needs.obstacles:
        settings = {
            "application": detection.entry and detection.entry._asdict(),
            "problem": detection.problem,
            "scripts": scripts,
            "projects": [local._asdict() for local in needs.projects],
        }
        files.update(job.work / "files", sources, changed, json.dumps(settings), job.work / "library")

    return {
        "programs": sorted({*scripts, *programs.OWN}),
        "has_application": detection.entry is not None,
        "from_procfile": detection.is_from_procfile,
        "obstacles": [
            {"subject": "" if subject in NO_PACKAGES or text.endswith(errors.NEEDED) else subject, "text": text}
            for subject, text in dict.fromkeys(needs.obstacles)
        ],
        "notes": list(dict.fromkeys(needs.notes)),
    }


def detect(project: Project, sources: dict[str, Path], option: str | None) -> Detection:
    try:
        entry = application.find(project, sources, option)
    except BuildError as error:
        if application.is_configured(project, option):
            raise
        return Detection(None, str(error))
    return Detection(entry, "", application.is_from_procfile(project, option))


def install(job: Job, wanted: requirements.Requirements, obstacles: list[tuple[str, str]]) -> dict[str, str]:
    """Returns the console scripts of the packages, and adds to the obstacles."""
    try:
        snapshot.update(wanted, job.tools, job.work, "check" if job.is_check or obstacles else "snapshot")
    except Obstacles as error:
        obstacles += error.items
    except BuildError as error:
        text = str(error)
        if consent.names(consent.OTHER_VERSIONS) and "No solution found" in text:
            text += f" To give up the pin of a package, add it to {consent.OTHER_VERSIONS}."
        if not obstacles:
            raise BuildError(text) from None
        obstacles.append(("dependencies", text))

    path = job.work / snapshot.SCRIPTS
    return dict(json.loads(path.read_bytes())) if path.is_file() else {}
