"""Completes the options of a connection from the service file, the variables and the password file."""

import os
import random
import re
from typing import NamedTuple

from . import WireError
from .conninfo import OPTIONS

CHOICES = {
    "channel_binding": "disable prefer require",
    "gssencmode": "disable prefer require",
    "load_balance_hosts": "disable random",
    "sslcertmode": "disable allow require",
    "sslmode": "disable allow prefer require verify-ca verify-full",
    "sslnegotiation": "postgres direct",
    "target_session_attrs": "any read-write read-only primary standby prefer-standby",
}
NUMBERS = ("connect_timeout", "keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count")
PASSWORD_LINE = re.compile(":".join([r"((?:[^:\\]|\\.)*)"] * 5))


class Server(NamedTuple):
    host: str
    # The address to connect to, if it is known without a look-up.
    address: str
    port: str

    @property
    def name(self) -> str:
        return self.host or self.address


def complete(given: dict[str, str]) -> dict[str, str]:
    values = {
        name: os.environ[variable] for name, (variable, _) in OPTIONS.items() if variable and variable in os.environ
    }
    if "sslmode" not in values and os.environ.get("PGREQUIRESSL", "").startswith("1"):
        values["sslmode"] = "require"
    if service := (values | given).get("service"):
        values |= read_service(service)
    values |= given

    if values.get("sslrootcert") == "system":
        values.setdefault("sslmode", "verify-full")
    values = {name: option.default for name, option in OPTIONS.items() if option.default is not None} | values
    if user := values.get("user"):
        values["dbname"] = values.get("dbname") or user
    return values


def check(values: dict[str, str]) -> None:
    for name, choices in CHOICES.items():
        if name in values and values[name] not in choices.split():
            raise WireError(f'invalid {name} value: "{values[name]}": use one of {choices.replace(" ", ", ")}')
    for name in NUMBERS:
        if not re.fullmatch(r"\s*[-+]?[0-9]{1,9}\s*", values.get(name) or "0"):
            raise WireError(f'invalid integer value "{values[name]}" for connection option "{name}"')
    if not values.get("user"):
        raise WireError("no user name is set, and a task has no user of its own: set user or PGUSER")


def servers(values: dict[str, str]) -> list[Server]:
    hosts, addresses, ports = (values.get(name, "").split(",") for name in ("host", "hostaddr", "port"))
    count = len(addresses if values.get("hostaddr") else hosts)
    if values.get("host") and len(hosts) != count:
        raise WireError(f"could not match {len(hosts)} host names to {count} hostaddr values")
    if len(ports) not in (1, count):
        raise WireError(f"could not match {len(ports)} port numbers to {count} hosts")

    found = []
    for index in range(count):
        host, address, port = (items[index % len(items)].strip() for items in (hosts, addresses, ports))
        if port and not (re.fullmatch(r"[0-9]{1,5}", port) and 0 < int(port) < 65536):
            raise WireError(f'invalid port number: "{port}"')
        found.append(Server(host, address, port or "5432"))

    if values["load_balance_hosts"] == "random":
        random.shuffle(found)
    return found


def password(values: dict[str, str], server: Server) -> str:
    if values.get("password"):
        return values["password"]

    wanted = (server.name, server.port, values["dbname"], values["user"])
    for line in read_lines(values.get("passfile") or in_home(".pgpass")):
        if match := PASSWORD_LINE.match(line):
            fields = [re.sub(r"\\(.)", r"\1", field) for field in match.groups()]
            if all(match[index + 1] == "*" or fields[index] == value for index, value in enumerate(wanted)):
                return fields[4]
    return ""


def read_service(name: str) -> dict[str, str]:
    paths = [os.environ.get("PGSERVICEFILE") or in_home(".pg_service.conf")]
    paths += [f"{folder}/pg_service.conf"] if (folder := os.environ.get("PGSYSCONFDIR")) else []
    for path in paths:
        lines = [line.strip() for line in read_lines(path)]
        if f"[{name}]" not in lines:
            continue

        values: dict[str, str] = {}
        start = lines.index(f"[{name}]") + 1
        for number, line in enumerate(lines[start:], start + 1):
            if line.startswith("["):
                break
            keyword, separator, value = line.partition("=")
            if separator and keyword in OPTIONS:
                values.setdefault(keyword, value)
            elif line and not line.startswith("#"):
                raise WireError(f'syntax error in service file "{path}", line {number}')
        return values
    raise WireError(f'definition of service "{name}" not found')


def in_home(name: str) -> str:
    return os.path.expanduser(f"~/{name}")


def read_lines(path: str) -> list[str]:
    try:
        with open(path, encoding="utf-8", errors="surrogateescape") as file:
            return [line.rstrip("\n") for line in file]
    except OSError:
        return []
