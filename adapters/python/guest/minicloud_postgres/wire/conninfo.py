"""Parses connection strings, in the form `host=db user=shop` and as URLs."""

import re
from typing import NamedTuple
from urllib.parse import unquote

from . import WireError


class Option(NamedTuple):
    variable: str | None = None
    default: str | None = None


OPTIONS = {
    "service": Option("PGSERVICE"),
    "user": Option("PGUSER"),
    "password": Option("PGPASSWORD"),
    "passfile": Option("PGPASSFILE"),
    "channel_binding": Option("PGCHANNELBINDING", "prefer"),
    "connect_timeout": Option("PGCONNECT_TIMEOUT"),
    "dbname": Option("PGDATABASE"),
    "host": Option("PGHOST"),
    "hostaddr": Option("PGHOSTADDR"),
    "port": Option("PGPORT", "5432"),
    "client_encoding": Option("PGCLIENTENCODING"),
    "options": Option("PGOPTIONS", ""),
    "application_name": Option("PGAPPNAME"),
    "fallback_application_name": Option(),
    "keepalives": Option(),
    "keepalives_idle": Option(),
    "keepalives_interval": Option(),
    "keepalives_count": Option(),
    "tcp_user_timeout": Option(),
    "sslmode": Option("PGSSLMODE", "prefer"),
    "sslnegotiation": Option("PGSSLNEGOTIATION", "postgres"),
    "sslcompression": Option("PGSSLCOMPRESSION", "0"),
    "sslcert": Option("PGSSLCERT"),
    "sslkey": Option("PGSSLKEY"),
    "sslcertmode": Option("PGSSLCERTMODE"),
    "sslpassword": Option(),
    "sslrootcert": Option("PGSSLROOTCERT"),
    "sslcrl": Option("PGSSLCRL"),
    "sslcrldir": Option("PGSSLCRLDIR"),
    "sslsni": Option("PGSSLSNI", "1"),
    "requirepeer": Option("PGREQUIREPEER"),
    "require_auth": Option("PGREQUIREAUTH"),
    "ssl_min_protocol_version": Option("PGSSLMINPROTOCOLVERSION", "TLSv1.2"),
    "ssl_max_protocol_version": Option("PGSSLMAXPROTOCOLVERSION"),
    "gssencmode": Option("PGGSSENCMODE", "disable"),
    "krbsrvname": Option("PGKRBSRVNAME", "postgres"),
    "gsslib": Option("PGGSSLIB"),
    "gssdelegation": Option("PGGSSDELEGATION", "0"),
    "replication": Option(),
    "target_session_attrs": Option("PGTARGETSESSIONATTRS", "any"),
    "load_balance_hosts": Option("PGLOADBALANCEHOSTS", "disable"),
}

KEYWORD = re.compile(r"\s*([^=\s]*)\s*(=?)\s*", re.ASCII)
QUOTED_VALUE = re.compile(r"'((?:[^'\\]|\\.)*)'", re.DOTALL)
PLAIN_VALUE = re.compile(r"((?:[^\s\\]|\\.)*)\\?", re.ASCII | re.DOTALL)
URL = re.compile(r"postgres(?:ql)?://(?:([^@/]*)@)?([^/?]*)(?:/([^?]*))?(?:\?(.*))?", re.DOTALL)
HOST_AND_PORT = re.compile(r"(?:\[([^\]]+)\]|(?!\[)([^:]*))(?::(.*))?", re.DOTALL)


def parse(text: str) -> dict[str, str]:
    """Returns the options that the string itself sets. No message quotes a value, because it can be a password."""
    if "\0" in text:
        raise WireError("the connection string contains a NUL character")

    url = URL.fullmatch(text)
    values = {}
    for keyword, value in url_pairs(*url.groups("")) if url else keyword_pairs(text):
        if keyword == "requiressl":
            keyword, value = "sslmode", "require" if value.startswith("1") else "prefer"
        if keyword not in OPTIONS:
            raise WireError(f'invalid {"URI query parameter:" if url else "connection option"} "{keyword}"')
        values[keyword] = value
    return values


def keyword_pairs(text: str) -> list[tuple[str, str]]:
    pairs, position = [], 0
    while text[position:].strip() and (keyword := KEYWORD.match(text, position)):
        if not keyword[2]:
            name = keyword[1].partition("://")[0]
            raise WireError(f'missing "=" after "{name}" in connection info string')

        pattern = QUOTED_VALUE if text.startswith("'", keyword.end()) else PLAIN_VALUE
        value = pattern.match(text, keyword.end())
        if not value:
            raise WireError("unterminated quoted string in connection info string")
        pairs.append((keyword[1], re.sub(r"(?s)\\(.)", r"\1", value[1])))
        position = value.end()
    return pairs


def url_pairs(login: str, servers: str, database: str, query: str) -> list[tuple[str, str]]:
    hosts, ports = [], []
    for server in servers.split(","):
        match = HOST_AND_PORT.fullmatch(server)
        if not match:
            raise WireError("invalid IPv6 address in URI: write it as [::1] or [::1]:5432")
        hosts.append(match[1] or match[2])
        ports.append(match[3] or "")

    user, _, password = login.partition(":")
    parts = {"user": user, "password": password, "host": ",".join(hosts), "port": ",".join(ports), "dbname": database}
    pairs = [(keyword, decode(value)) for keyword, value in parts.items() if value]

    for parameter in query.removesuffix("&").split("&") if query else []:
        keyword, *values = map(decode, parameter.split("="))
        if len(values) != 1:
            problem = "extra" if values else "missing"
            raise WireError(f'{problem} key/value separator "=" in URI query parameter: "{keyword}"')
        pairs.append(("sslmode", "require") if (keyword, *values) == ("ssl", "true") else (keyword, values[0]))
    return pairs


def decode(text: str) -> str:
    if re.search(r"%(?![0-9a-fA-F]{2})|%00", text):
        raise WireError("invalid percent-encoded token in URI: write a percent sign as %25")
    return unquote(text, errors="surrogateescape")


def to_bytes(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


def to_text(data: bytes) -> str:
    return data.decode(errors="surrogateescape")
