"""Collects the settings of Gunicorn from its file, from GUNICORN_CMD_ARGS and from its command line, in that order."""

import argparse
import importlib
import os
import runpy
import shlex
import sys
from typing import Any, NoReturn

# The name of a setting, and its options unless the only one is that name with hyphens.
VALUES = """
    config:-c,--config workers:-w,--workers worker_class:-k,--worker-class threads worker_connections max_requests
    max_requests_jitter timeout:-t,--timeout graceful_timeout keepalive:--keep-alive backlog chdir pythonpath
    limit_request_line limit_request_fields limit_request_field_size:--limit-request-field_size reload_engine
    pidfile:-p,--pid worker_tmp_dir user:-u,--user group:-g,--group umask:-m,--umask forwarded_allow_ips
    accesslog:--access-logfile access_log_format:--access-logformat errorlog:--error-logfile,--log-file
    loglevel:--log-level logger_class logconfig:--log-config logconfig_json:--log-config-json proc_name:-n,--name
    syslog_addr:--log-syslog-to syslog_prefix:--log-syslog-prefix syslog_facility:--log-syslog-facility statsd_host
    statsd_prefix dogstatsd_tags paste:--paste,--paster proxy_allow_ips:--proxy-allow-from keyfile certfile ca_certs
    ssl_version cert_reqs ciphers forwarder_headers header_map control_socket
"""
LISTS = "bind:-b,--bind raw_env:-e,--env reload_extra_files:--reload-extra-file"
FLAGS = """
    reload preload_app:--preload check_config daemon:-D,--daemon capture_output reuse_port sendfile:--no-sendfile spew
    syslog:--log-syslog enable_stdio_inheritance:-R,--enable-stdio-inheritance initgroups proxy_protocol
    disable_redirect_access_to_syslog control_socket_disable:--no-control-socket version:-v,--version
"""
ONLY_IN_FILES = """
    wsgi_app logconfig_dict secure_scheme_headers tmp_upload_dir default_proc_name on_starting on_reload when_ready
    pre_fork post_fork post_worker_init worker_int worker_abort pre_exec pre_request post_request child_exit worker_exit
    nworkers_changed on_exit ssl_context
"""
NAMES = {entry.partition(":")[0] for entry in f"{VALUES} {LISTS} {FLAGS} {ONLY_IN_FILES}".split()}
DEFAULT_FILE = "gunicorn.conf.py"


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        print(f"{self.prog}: {message}", file=sys.stderr)
        raise SystemExit(2)


def make_parser() -> Parser:
    parser = Parser("gunicorn", argument_default=argparse.SUPPRESS)
    parser.add_argument("application", nargs="*")
    for entries, action in ((VALUES, "store"), (LISTS, "append"), (FLAGS, "store_true")):
        for name, _, options in (entry.partition(":") for entry in entries.split()):
            parser.add_argument(*(options or "--" + name.replace("_", "-")).split(","), dest=name, action=action)
    return parser


# Part of the snapshot.
PARSER = make_parser()


def read(arguments: list[str]) -> dict[str, Any]:
    """Also enters the folder of `chdir`, because Gunicorn looks for the file there."""
    try:
        inherited = shlex.split(os.environ.get("GUNICORN_CMD_ARGS", ""))
    except ValueError as error:
        raise SystemExit(f"invalid GUNICORN_CMD_ARGS: {str(error).lower()}") from None

    own = vars(PARSER.parse_args(arguments))
    given = vars(PARSER.parse_args(inherited)) | own
    start = os.getcwd()
    enter(start, own.get("chdir", "."))

    location = given.pop("config", DEFAULT_FILE if os.path.isfile(DEFAULT_FILE) else None)
    settings = (of_file(location) if location else {}) | given
    enter(start if "chdir" in own else os.getcwd(), settings.pop("chdir", "."))
    if applications := settings.pop("application", None):
        settings["wsgi_app"] = applications[0]
    return settings


def enter(start: str, folder: str) -> None:
    try:
        os.chdir(os.path.join(start, folder))
    except OSError as error:
        raise SystemExit(f"gunicorn: cannot enter the folder {folder}: {error.strerror}") from None
    if os.getcwd() not in sys.path:
        sys.path.insert(0, os.getcwd())


def of_file(location: str) -> dict[str, Any]:
    if location.startswith("python:"):
        variables = vars(importlib.import_module(location.removeprefix("python:")))
    elif os.path.isfile(path := location.removeprefix("file:")):
        variables = runpy.run_path(os.path.abspath(path), run_name="__config__")
    elif path == os.devnull:
        return {}
    else:
        raise SystemExit(f"gunicorn: no such configuration file: {path}")
    return {name: value for name, value in variables.items() if name in NAMES and value is not None}
