"""What is known about popular packages that have native extensions. Others are judged by importing them."""

import re

POSTGRESQL = "use psycopg; with SQLAlchemy, also use create_engine, because its asyncio extension needs greenlet"
SERVICE = "move this work to a service in another language, or outside the cluster"

ALTERNATIVES = {
    "asyncpg": POSTGRESQL,
    "cffi": "use a package in pure Python",
    "cmarkgfm": "use markdown-it-py",
    "grpcio": "call the service by HTTP with httpx",
    "lxml": "use xml.etree.ElementTree, or beautifulsoup4 with html.parser",
    "nh3": "use bleach",
    "numpy": SERVICE,
    "orjson": "use json",
    "pandas": "use csv and sqlite3",
    "pycryptodome": "use hashlib and hmac",
    "pycryptodomex": "use hashlib and hmac",
    "pycurl": "use requests or httpx",
    "pyopenssl": "use cryptography for keys and certificates, and ssl for connections",
    "python-ldap": "use ldap3",
    "python-magic": "use puremagic or filetype",
    "regex": "use re",
    "scipy": SERVICE,
    "torch": SERVICE,
    "ujson": "use json",
}
DEFAULT_ALTERNATIVE = "use a package in pure Python instead"

# These work without their extensions.
FALLBACKS = {"aiohttp", "charset-normalizer", "coverage", "markupsafe", "msgpack", "pyyaml", "simplejson", "sqlalchemy"}
# `postgres.py` replaces their extension.
FALLBACKS |= {"psycopg2", "psycopg2-binary"}
# These work without them too, but their imports do not show it, or they come as source with an optional extension.
SPEEDUPS = {"frozenlist", "multidict", "propcache", "websockets", "wrapt", "yarl", "zope-interface"}
SPEEDUPS |= {"lazy-object-proxy", "maxminddb", "pyrsistent", "tornado"}
SPEEDUPS |= {"google-crc32c", "protobuf", "rcssmin", "rjsmin", "wcwidth"}

# The node is the server.
SERVERS = {"bjoern", "gevent", "granian", "meinheld", "mod-wsgi", "pyuwsgi", "uwsgi"}
# Servers and libraries require these only to be faster, or to reload, and run without them.
OPTIONAL = {"greenlet", "hiredis", "httptools", "psycopg-binary", "psycopg-c", "uvloop", "watchfiles"}
OPTIONAL |= {"aiodns", "brotli", "brotlicffi", "brotlipy", "pycares", "setproctitle"}

# These can be imported, but start threads when they are used. Each has the part that does, and the remedy.
THREADS = {
    "aiosqlite": ("each connection", "use sqlite3"),
    "apscheduler": ("BackgroundScheduler", "use AsyncIOScheduler, or a job with a schedule"),
    "flask-apscheduler": ("its scheduler", "use a job with a schedule"),
    "opentelemetry-sdk": ("each batch processor", "use SimpleSpanProcessor"),
    "psycopg-pool": ("ConnectionPool", "use AsyncConnectionPool, or connect without a pool"),
    "pymongo": ("MongoClient", "use AsyncMongoClient"),
    "watchdog": ("Observer", "poll the files"),
}

# The oldest releases that can be imported on the Python of the component.
OLDEST = {"django": (2, 2)}


def normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def has_fallback(name: str) -> bool:
    return name in FALLBACKS or name in SPEEDUPS


def is_left_out(name: str) -> bool:
    return name in SERVERS or name in OPTIONAL


def is_too_old(name: str, version: str) -> bool:
    return tuple(map(int, re.findall(r"\d+", version))) < OLDEST.get(name, ())


def refusal(name: str) -> str:
    """Returns what follows the name in the message about a package that needs its extension."""
    return f"needs native code, which cannot run in WebAssembly: {ALTERNATIVES.get(name, DEFAULT_ALTERNATIVE)}"
