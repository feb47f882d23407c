"""The functions of Unix that programs call in passing. A task has one user, and its files have no owners."""

import os
import platform
import sys
import types
from typing import Any, NamedTuple, NoReturn

from wit_world.imports import exit as node

from . import library, output, sqlite

# Not 0, because some programs refuse to run as root.
USER_ID = 1000
USER_NAME = "app"
# As on Linux.
PROCESS_ID_MAX = 1 << 22

system = dict(vars(os))
real_system = platform.system
process_id = os.getpid()


class User(NamedTuple):
    pw_name: str
    pw_passwd: str
    pw_uid: int
    pw_gid: int
    pw_gecos: str
    pw_dir: str
    pw_shell: str


class Group(NamedTuple):
    gr_name: str
    gr_passwd: str
    gr_gid: int
    gr_mem: list[str]


def install() -> None:
    functions: dict[str, Any] = dict.fromkeys(("getuid", "geteuid", "getgid", "getegid"), lambda: USER_ID)
    functions |= dict.fromkeys(("chown", "fchown", "lchown"), check_file)
    functions |= {"getgroups": lambda: [USER_ID], "getlogin": lambda: USER_NAME, "getppid": lambda: 0}
    functions |= {"cpu_count": lambda: 1, "process_cpu_count": lambda: 1, "_exit": exit_now}
    functions |= {"getpid": staticmethod(lambda: process_id), "chdir": staticmethod(chdir)}
    vars(os).update(functions)
    vars(platform).update(system=name_of_system)

    add_module("pwd", struct_passwd=User, getpwuid=user, getpwnam=user, getpwall=lambda: [user(USER_ID)])
    add_module("grp", struct_group=Group, getgrgid=group, getgrnam=group, getgrall=lambda: [group(USER_ID)])


def resume() -> None:
    """The instances of a task share their files, and programs name files after their process."""
    global process_id
    process_id = 100 + int.from_bytes(os.urandom(4)) % (PROCESS_ID_MAX - 100)


def name_of_system() -> str:
    """A project chooses its paths by this name. A package would go on to load libraries of Linux."""
    return real_system() if sys._getframe(1).f_code.co_filename.startswith(library.ROOTS) else "Linux"


def chdir(path: Any) -> None:
    """The C library keeps `..` and links in the path of the working directory."""
    os.stat(path)
    system["chdir"](os.path.realpath(path))


def add_module(name: str, **members: object) -> None:
    module = sys.modules[name] = types.ModuleType(name)
    module.__spec__ = type(sys.__spec__)(name, None)
    vars(module).update(members)


def check_file(path: Any, *_: object, **options: Any) -> None:
    os.stat(path, dir_fd=options.get("dir_fd"))


def user(key: int | str, /) -> User:
    if key not in (USER_ID, USER_NAME):
        raise KeyError(f"no such user: {key}")
    return User(USER_NAME, "x", USER_ID, USER_ID, "", os.environ.get("HOME", "/tmp"), "/bin/sh")


def group(key: int | str, /) -> Group:
    if key not in (USER_ID, USER_NAME):
        raise KeyError(f"no such group: {key}")
    return Group(USER_NAME, "x", USER_ID, [])


def exit_now(status: int) -> NoReturn:
    sqlite.close_all()
    output.flush()
    node.exit_with_code(status & 0xFF)
    raise AssertionError("the node has not ended the instance")
