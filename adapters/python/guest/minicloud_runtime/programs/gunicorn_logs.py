"""The loggers of Gunicorn. Applications take their handlers and their level for their own."""

import json
import logging
import logging.config
import os
import sys
from typing import Any

from .. import lifecycle
from . import serving

FORMAT = "%(asctime)s [%(levelname)s] %(message)s"
CONFIGURATIONS = ("logconfig", "logconfig_dict", "logconfig_json")
# A dictionary of the project replaces whole entries of this one.
DEFAULTS = {
    "version": 1,
    "disable_existing_loggers": False,
    "formatters": {"generic": {"format": FORMAT}},
    "handlers": {
        name: {"class": "logging.StreamHandler", "formatter": "generic", "stream": f"ext://sys.{stream}"}
        for name, stream in (("console", "stdout"), ("error_console", "stderr"))
    },
    "loggers": {
        f"gunicorn.{name}": {"level": "INFO", "handlers": [handler], "propagate": True}
        for name, handler in (("access", "console"), ("error", "error_console"))
    },
    "root": {"level": "INFO", "handlers": ["console"]},
}


def set_up(settings: dict[str, Any]) -> logging.Logger:
    log, access = logging.getLogger("gunicorn.error"), logging.getLogger("gunicorn.access")
    log.setLevel(logging.getLevelNamesMapping().get(str(settings.get("loglevel", "info")).upper(), logging.INFO))
    access.setLevel(logging.INFO)
    log.propagate = access.propagate = False

    try:
        log.addHandler(handler_for(settings.get("errorlog") or "-", sys.stderr))
        log.handlers[-1].setFormatter(logging.Formatter(FORMAT))
        if place := settings.get("accesslog"):
            access.addHandler(handler_for(place, sys.stdout))
        configure(settings)
    except (OSError, ValueError, KeyError, RuntimeError) as error:
        raise SystemExit(f"gunicorn: cannot set up the logs: {error}") from None

    if settings.get("reload"):
        lifecycle.note(serving.NO_RELOAD)
    return log


def has_access_log(settings: dict[str, Any]) -> bool:
    return any(map(settings.get, ("accesslog", *CONFIGURATIONS)))


def handler_for(place: str, standard: Any) -> logging.Handler:
    return logging.StreamHandler(standard) if place == "-" else logging.FileHandler(place)


def configure(settings: dict[str, Any]) -> None:
    if own := settings.get("logconfig_dict"):
        logging.config.dictConfig(DEFAULTS | own)
    elif path := settings.get("logconfig_json"):
        with open(path, encoding="utf-8") as file:
            logging.config.dictConfig(DEFAULTS | json.load(file))
    elif path := settings.get("logconfig"):
        logging.config.fileConfig(path, {"__file__": path, "here": os.path.dirname(path)}, False)
