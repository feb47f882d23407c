"""The options of the installers that a Dockerfile runs. One that is not listed here is an obstacle."""

from typing import NamedTuple


class Known(NamedTuple):
    """The options without and with a value. Names that are joined by `,` mean the first of them."""

    flags: str
    values: str


# Most options are about caches, output, the place of the installation, or how a package is compiled.
# --no-deps is harmless: the image can only have more packages, and a conflict among them stops the build.
UV_FLAGS = """
    --quiet,-q --verbose,-v --no-cache,-n --no-progress --compile-bytecode --compile --no-compile-bytecode --native-tls
    --no-build-isolation --no-build --no-python-downloads --no-managed-python --managed-python --no-config --refresh
    --reinstall --no-editable --no-sources --preview --system-certs
"""
UV_VALUES = "--python,-p --link-mode --cache-dir --color --python-preference --index-strategy --keyring-provider"
KNOWN = {
    "pip": Known(
        UV_FLAGS
        + """
        --upgrade,-U --no-cache-dir --user --no-deps,--no-dependencies --no-index --prefer-binary --no-compile
        --disable-pip-version-check --no-warn-script-location --no-warn-conflicts --break-system-packages --system
        --force-reinstall --ignore-installed,-I --require-hashes --no-input --no-color --use-pep517 --no-use-pep517
        --isolated --no-clean --ignore-requires-python --no-python-version-warning --strict --exact --all-extras
        --require-virtualenv --verify-hashes --no-verify-hashes
        """,
        UV_VALUES
        + """
        --requirement,-r,--requirements --constraint,-c,--constraints --editable,-e --index-url,-i,--default-index
        --extra-index-url,--index --find-links,-f --wheel-dir,-w --target,-t --prefix --root --src --trusted-host
        --timeout,--default-timeout --retries --progress-bar --root-user-action --upgrade-strategy --only-binary
        --no-binary --use-feature --use-deprecated --exists-action --log --extra --group --resume-retries
        """,
    ),
    "uv": Known(
        UV_FLAGS
        + """
        --frozen --locked --no-dev --dev --only-dev --all-extras --all-groups --no-default-groups --all-packages
        --no-install-project --no-install-workspace --no-install-local --inexact --exact --active
        """,
        UV_VALUES + " --extra --no-extra --group --no-group --only-group --package --project,--directory",
    ),
    "poetry": Known(
        """
        --quiet,-q --verbose,-v --no-interaction,-n --no-ansi --ansi --no-cache --no-root --no-dev --only-root --sync
        --remove-untracked --compile --no-directory --all-extras --all-groups --no-plugins
        """,
        "--extras,-E --with --without --only --project,--directory,-C,-P",
    ),
    "pipenv": Known(
        """
        --quiet,-q --verbose,-v --system --deploy --ignore-pipfile --skip-lock --clear --dev,-d --site-packages --bare
        --keep-outdated --sequential --three
        """,
        "--python --categories",
    ),
    "pdm": Known(
        """
        --quiet,-q --verbose,-v --prod,--production --dev,-d --no-editable --no-self --no-default --check --no-isolation
        --frozen-lockfile,--no-lock --fail-fast,-x --clean --global,-g
        """,
        "--group,-G,--with --without --project,-p",
    ),
}


class Options(NamedTuple):
    # A flag has an empty list.
    given: dict[str, list[str]]
    words: list[str]
    unknown: list[str]

    def names(self, option: str) -> list[str]:
        """Returns the values of an option that takes lists, such as `--with a,b`."""
        return [name for value in self.given.get(option, []) for name in value.replace(",", " ").split()]


def parse(tool: str, arguments: list[str]) -> Options:
    flags, values = (
        {alias: entry.split(",")[0] for entry in text.split() for alias in entry.split(",")} for text in KNOWN[tool]
    )
    found, rest = Options({}, [], []), list(arguments)
    while rest:
        word = rest.pop(0)
        is_long = word.startswith("--")
        name, value = word.partition("=")[::2] if is_long else (word[:2], word[2:])
        if not word.startswith("-"):
            found.words.append(word)
        elif name in flags:
            found.given.setdefault(flags[name], [])
            rest[:0] = [f"-{value}"] if value and not is_long else []
        elif name in values and (value or rest):
            found.given.setdefault(values[name], []).append(value or rest.pop(0))
        elif word != "--":
            found.unknown.append(name)
    return found
