"""What the user has allowed for single packages, with a variable or a build argument."""

import os

from .native import normalized

# The build script of these packages may run on this machine.
RUN_SETUP = "MINICLOUD_RUN_SETUP"
# These packages may have another version than the project asks for.
OTHER_VERSIONS = "MINICLOUD_OTHER_VERSIONS"


def names(variable: str) -> set[str]:
    return {normalized(name) for name in os.environ.get(variable, "").replace(",", " ").split()}


def summary() -> bytes:
    return repr([sorted(names(variable)) for variable in (RUN_SETUP, OTHER_VERSIONS)]).encode()
