"""The module that componentize-py imports. The state of the interpreter afterwards is the snapshot.

The order matters: a module can keep a reference to whatever it imports, so each replacement comes before its users.
"""

import sys

import _kdf  # noqa: F401 - an extension can be loaded only from its real folder
import minicloud_runtime
from minicloud_runtime import clock, imports, library, output

# componentize-py mounts the folders that `builder/snapshot.py` passes to it at /0 (this folder), /1 and /2.
PACKAGES = "/1"
EXCHANGE = "/2"

clock.install()
output.install()
library.install(f"{EXCHANGE}/library", [(library.STANDARD, library.STANDARD), (PACKAGES, library.PACKAGES)])
imports.install()
minicloud_runtime.__path__ = [f"{library.PACKAGES}/minicloud_runtime"]
sys.path[:] = [library.STANDARD, library.PACKAGES, "/world", "/bundled"]


def set_up() -> None:
    from minicloud_runtime import file_locks, locales, modes, zone

    zone.install()
    locales.install()
    modes.install()
    file_locks.install()

    from minicloud_runtime import names, passwords, polling, signals, sqlite, system, tcp, terminal, transfers

    system.install()
    transfers.install()
    signals.install()
    polling.install()
    terminal.install()
    sqlite.install()
    names.install()
    tcp.install()
    passwords.install()

    from minicloud_runtime import tls

    sys.modules["ssl"] = tls

    from minicloud_runtime import adapted, instance, lifecycle, older, preload, threads, unix
    from minicloud_runtime.programs import in_place

    threads.install()
    in_place.install()
    older.install()
    adapted.install()
    unix.install(lifecycle.note_once)
    preload.run(f"{EXCHANGE}/plan.json", f"{EXCHANGE}/report.json")
    instance.freeze()


try:
    set_up()
except BaseException:
    sys.stderr = sys.__stderr__
    raise

IncomingHandler = sys.modules["minicloud_runtime.instance"].IncomingHandler
WitWorld = sys.modules["minicloud_runtime.instance"].WitWorld
