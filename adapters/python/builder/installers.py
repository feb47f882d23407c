"""What one command of pip, uv, Poetry, Pipenv or PDM would install."""

from collections.abc import Callable, Iterable
from pathlib import Path

from . import indexes, pipenv, requirements, uv_lock, workspace
from .declared import ALL, Choice, Manifest, as_list, as_table
from .errors import BuildError
from .native import normalized
from .needs import Needs
from .options import Options
from .project import Project


def pip(needs: Needs, base: Path, options: Options) -> None:
    given = options.given
    needs.has_no_index |= "--no-index" in given
    for option in ("--index-url", "--extra-index-url", "--find-links"):
        for place in given.get(option, []):
            requirements.add_line(needs, base, f"{option} {place}", needs.lines)

    for option, lines in (("--requirement", needs.lines), ("--constraint", needs.constraints)):
        for name in given.get(option, []):
            path = needs.locate(base, name)
            if not path.is_file():
                raise BuildError(f"the image has no {needs.in_image(path)} at that point: copy it there first")
            if path.name == "pyproject.toml":
                extras = (ALL,) if "--all-extras" in given else names(options, "--extra")
                requirements.add_project(needs, Project(path.parent), Choice(extras, has_root=False))
            else:
                requirements.read_file(needs, base, path, lines, 0)
    if groups := names(options, "--group"):
        requirements.add_project(needs, project_in(needs, base), Choice((), groups, has_main=False, has_root=False))

    words = [*options.words, *(f"-e {place}" for place in given.get("--editable", []))]
    for word in words:
        if word.lower() == "setuptools" and "--upgrade" in given:
            continue
        for line in wheels_matching(needs, base, word) if "*" in word and "=" not in word else [word]:
            requirements.add_line(needs, base, line, needs.lines)


def wheels_matching(needs: Needs, base: Path, pattern: str) -> list[str]:
    path = needs.locate(base, pattern)
    found = [needs.in_image(wheel) for wheel in sorted(path.parent.glob(path.name)) if wheel.suffix == ".whl"]
    if not found:
        raise BuildError(f"no wheel matches {pattern}: install the packages by name")
    return found


def uv(needs: Needs, base: Path, options: Options) -> None:
    given, project = options.given, project_in(needs, base)
    root = workspace.root_of(project, needs.limit)
    chosen = [root, *workspace.members_of(root, needs)] if "--all-packages" in given else [project]
    if packages := given.get("--package"):
        chosen = [member for name in packages if (member := workspace.member(root, needs, name))]

    only = [*names(options, "--only-group"), *(["dev"] if "--only-dev" in given else [])]
    left_out = {*names(options, "--no-group"), *(["dev"] if "--no-dev" in given else [])}
    has_root = not only and not {"--no-install-project", "--no-install-workspace", "--no-install-local"} & set(given)
    # With --frozen, uv needs only the lock file for a member whose folder comes later.
    for name in packages or []:
        if not workspace.member(root, needs, name):
            locked = without(only or ["dev", *names(options, "--group")], left_out)
            needs.lines += uv_lock.requirements(root, name, Choice(names(options, "--extra"), locked, not only))
            requirements.add_lock(needs, root, ("uv.lock",))

    for member in chosen:
        manifest = Manifest(member, needs)
        defaults = as_list(as_table(member.setting("tool.uv", dict)).get("default-groups", "dev"))
        if "--all-groups" in given or defaults == ["all"]:
            defaults = list(manifest.groups())
        if only or "--no-default-groups" in given:
            defaults = []

        groups = [*only, *names(options, "--group"), *existing(manifest, defaults)]
        extras = list(manifest.extras()) if "--all-extras" in given else names(options, "--extra")
        choice = Choice(without(extras, names(options, "--no-extra")), without(groups, left_out), not only, has_root)
        install(needs, member, choice, "uv.lock")


def poetry(needs: Needs, base: Path, options: Options) -> None:
    given, project = options.given, project_in(needs, base)
    manifest = Manifest(project, needs)
    listed = project.setting("tool.poetry.group", dict) or {}
    optional = [normalized(name) for name, group in listed.items() if as_table(group).get("optional")]

    usual = [
        "main",
        *without(manifest.groups(), [] if "--all-groups" in given else optional),
        *names(options, "--with"),
    ]
    groups = names(options, "--only") or without(usual, names(options, "--without"))
    groups = () if "--only-root" in given else ("main",) if "--no-dev" in given else groups
    extras = (ALL,) if "--all-extras" in given else names(options, "--extras")
    has_root = "--no-root" not in given and manifest.poetry.get("package-mode", True)
    install(needs, project, Choice(extras, without(groups, ["main"]), "main" in groups, has_root), "poetry.lock")


def pdm(needs: Needs, base: Path, options: Options) -> None:
    given, project = options.given, project_in(needs, base)
    manifest = Manifest(project, needs)
    wanted, left_out = names(options, "--group"), names(options, "--without")
    extras = [name for name in manifest.extras() if name in wanted or ":all" in wanted]
    groups = without(wanted, [*extras, ":all", "default"])
    if "--prod" not in given and not groups:
        groups = tuple(manifest.groups())

    has_main = "--no-default" not in given
    choice = Choice(
        without(extras, left_out), without(groups, left_out), has_main, has_main and "--no-self" not in given
    )
    install(needs, project, choice, "pdm.lock")


def pipenv_install(needs: Needs, base: Path, options: Options) -> None:
    categories = options.names("--categories") or ["packages", *(["dev-packages"] if "--dev" in options.given else [])]
    has_file = any((base / name).is_file() for name in ("Pipfile", "Pipfile.lock"))
    if not has_file and not options.words and not base.is_dir():
        raise BuildError(f"the image has no Pipfile in {needs.in_image(base)} at that point: copy it there first")

    lines = pipenv.requirements(Project(base), categories, needs) if has_file or not options.words else []
    for line in [*lines, *options.words]:
        requirements.add_line(needs, base, line, needs.lines)


def install(needs: Needs, project: Project, choice: Choice, lock_file: str) -> None:
    needs.add_indexes(indexes.read([project, workspace.root_of(project, needs.limit)]))
    requirements.add_project(needs, project, choice)
    requirements.add_lock(needs, project, (lock_file,))


def project_in(needs: Needs, base: Path) -> Project:
    for folder in (base, *base.parents):
        if folder.is_relative_to(needs.root) and (folder / "pyproject.toml").is_file():
            return Project(folder)
    raise BuildError(f"the image has no pyproject.toml in {needs.in_image(base)} at that point: copy it there first")


def names(options: Options, option: str) -> tuple[str, ...]:
    return tuple(map(normalized, options.names(option)))


def existing(manifest: Manifest, groups: Iterable[object]) -> list[str]:
    return [name for name in (normalized(str(group)) for group in groups) if name in manifest.groups()]


def without(items: Iterable[str], unwanted: Iterable[str]) -> tuple[str, ...]:
    left_out = set(unwanted)
    return tuple(item for item in dict.fromkeys(items) if item not in left_out)


FOLLOWERS: dict[str, Callable[[Needs, Path, Options], None]] = {
    "pdm": pdm,
    "pip": pip,
    "pipenv": pipenv_install,
    "poetry": poetry,
    "uv": uv,
}
