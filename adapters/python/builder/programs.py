"""The programs that an image offers: the console scripts of its packages, and those of the adapter."""

import re
from pathlib import Path

# See `guest/minicloud_runtime/programs/commands.py`.
OWN = ("gunicorn", "minicloud-serve", "uvicorn", "uwsgi")
# These need native code. The adapter takes the place of uWSGI, and only `fastapi deploy` uses the first two.
LEFT_OUT = ("fastapi-cloud-cli", "fastar", "pyuwsgi", "uwsgi")
# These only start other processes. Without them, a check reports the command that needs one.
SUPERVISORS = ("circusd", "honcho", "supervisord")


def scripts_in(folder: Path) -> dict[str, str]:
    """Returns the function of each console script, as `module:name`."""
    scripts: dict[str, str] = {}
    for path in sorted(folder.glob("*.dist-info/entry_points.txt")):
        scripts |= scripts_of(path.read_text(encoding="utf-8", errors="replace"))
    # The packages of an image cannot change.
    return {
        name: target for name, target in scripts.items() if not target.startswith("pip.") and name not in SUPERVISORS
    }


def scripts_of(entry_points: str) -> dict[str, str]:
    section = re.search(r"^\s*\[console_scripts\]\s*$(.*?)(?=^\s*\[|\Z)", entry_points, re.MULTILINE | re.DOTALL)
    found = re.findall(r"^\s*([\w.+-]+)\s*=\s*([\w.]+)\s*:\s*([\w.]+)", section[1] if section else "", re.MULTILINE)
    return {name: f"{module}:{function}" for name, module, function in found}
