"""Releases that many projects pin, and that fail on a newer Python than theirs. Each function gets its module."""

from typing import Any, Union


def sqlalchemy_helpers(module: Any) -> None:
    """Before 2.0.31, two classes reject the attributes that Python 3.13 adds to every class."""
    if hasattr(module, "TypingOnly") and "__init_subclass__" in vars(module.TypingOnly):
        del module.TypingOnly.__init_subclass__

    if flags := getattr(module, "_IntFlagMeta", None):
        initialize = flags.__init__

        def without_line_number(kind: type, name: str, bases: Any, members: dict[str, Any], **options: Any) -> None:
            initialize(kind, name, bases, {key: members[key] for key in members if key != "__firstlineno__"}, **options)

        flags.__init__ = without_line_number


def sqlalchemy_typing(module: Any) -> None:
    """Before 2.0.41, `Mapped[Optional[...]]` needs a method that `Union` has lost in Python 3.14."""
    if hasattr(module, "make_union_type"):
        module.make_union_type = lambda *types: Union[types]  # noqa: UP007 - the members can be forward references


CHANGES = {"sqlalchemy.util.langhelpers": sqlalchemy_helpers, "sqlalchemy.util.typing": sqlalchemy_typing}
