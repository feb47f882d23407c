"""Keeps a sample project in a wheel from configuring Django during the preload. The snapshot would have its settings."""

import functools
import os
from typing import Any

from .. import lifecycle


def django_settings(module: Any) -> None:
    def only_in_a_task(method: Any) -> Any:
        @functools.wraps(method)
        def call(*arguments: Any, **options: Any) -> Any:
            if not lifecycle.role:
                # The methods of `os.environ` would count as a use of the variable.
                vars(os.environ)["_data"].pop(os.fsencode(module.ENVIRONMENT_VARIABLE), None)
                raise module.ImproperlyConfigured("it needs the settings of the project")
            return method(*arguments, **options)

        return call

    for name in ("_setup", "configure"):
        setattr(module.LazySettings, name, only_in_a_task(getattr(module.LazySettings, name)))


CHANGES = {"django.conf": django_settings}
