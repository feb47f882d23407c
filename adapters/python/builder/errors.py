"""What the build reports to the user."""

import sys

# Ends the text of an obstacle that `skip` cannot remove.
NEEDED = "cannot be imported without it"


class BuildError(Exception):
    """A problem that the user can fix. The message says how."""


class Obstacles(BuildError):
    """Several problems at once. Each has a subject, such as the name of a package, and one line with the remedy."""

    def __init__(self, items: list[tuple[str, str]]) -> None:
        super().__init__("\n".join(text for _, text in items))
        self.items = items


def progress(message: str) -> None:
    print(message, file=sys.stderr, flush=True)
