"""Lets the proxies that Gunicorn's settings name report the scheme of a request.

Gunicorn trusts loopback by default. No client of a container has that address, so the default trusts nobody here.
"""

import ipaddress
import os
from collections.abc import Callable
from typing import Any

SECURE_HEADERS = {"X-FORWARDED-PROTOCOL": "ssl", "X-FORWARDED-PROTO": "https", "X-FORWARDED-SSL": "on"}
EVERYBODY = ("0.0.0.0/0", "::/0")


def trusting(application: Callable[..., Any], settings: dict[str, Any]) -> Callable[..., Any]:
    networks = networks_of(settings.get("forwarded_allow_ips", os.environ.get("FORWARDED_ALLOW_IPS", "")))
    if not networks:
        return application
    headers = settings.get("secure_scheme_headers", SECURE_HEADERS)
    secure = {"HTTP_" + name.upper().replace("-", "_"): value for name, value in headers.items()}

    def call(environ: dict[str, Any], start_response: Any) -> Any:
        if environ["wsgi.url_scheme"] == "http" and any(environ.get(key) == value for key, value in secure.items()):
            peer = ipaddress.ip_address(environ["REMOTE_ADDR"])
            if any(peer in network for network in networks):
                environ["wsgi.url_scheme"] = "https"
        return application(environ, start_response)

    return call


def networks_of(setting: str | list[str] | None) -> list[ipaddress.IPv4Network | ipaddress.IPv6Network]:
    texts = setting.replace(",", " ").split() if isinstance(setting, str) else setting or []
    try:
        return [ipaddress.ip_network(text) for text in (EVERYBODY if "*" in texts else texts)]
    except ValueError as error:
        raise SystemExit(f"gunicorn: invalid forwarded_allow_ips: {error}") from None
