"""Replaces the calls of Django's Python functions in a statement with plain SQL.

It works on the text, so it also covers raw SQL, indexes, constraints and generated columns. A replacement can use an
argument several times, so each `?` gets its number. It has no subquery where that can be avoided: a subquery would take
over aggregates and window functions, and a schema cannot have one.
"""

import inspect
import re
from typing import Any

from ..errors import NotSupportedError, OperationalError, ProgrammingError
from . import dates, functions, patterns
from .sql import UNKNOWN, Argument, literal

Parameters = list[Any] | dict[str, Any]

SCALARS = dates.FUNCTIONS | functions.SCALARS
RELEVANT = re.compile(rf"\b(?:REGEXP\b|(?:{'|'.join([*SCALARS, *functions.AGGREGATES])})\s*\()", re.IGNORECASE)
TOKEN = re.compile(
    r"""\s+|--[^\n]*|/\*.*?(?:\*/|\Z)|(?:'[^']*')+|(?:"[^"]*")+|`[^`]*`|\[[^\]]*\]|[?:]?\w+|\|\||.""", re.DOTALL
)
RANDOM = re.compile(r"\brandom(?:blob)?\(", re.IGNORECASE)
# After these words, a name with parentheses is a table.
BEFORE_TABLE = ("INTO", "TABLE", "REFERENCES", "EXISTS")
CHARACTERS_MAX = 1_000_000


def statement(sql: str, parameters: Parameters) -> tuple[str, Parameters]:
    if not RELEVANT.search(sql):
        return sql, parameters

    tokens = [" " if token.startswith(("--", "/*")) else token for token in TOKEN.findall(sql)]
    places = [index for index, token in enumerate(tokens) if token == "?"]
    if isinstance(parameters, list) and len(places) != len(parameters):
        raise ProgrammingError(f"the statement needs {len(places)} parameters, but has got {len(parameters)}")
    for number, index in enumerate(places, 1):
        tokens[index] = f"?{number}"

    rewriter = Rewriter(tokens, parameters)
    sql = rewriter.until(())
    if isinstance(rewriter.parameters, dict):
        return sql, rewriter.parameters
    # SQLite expects as many values as the highest number that is left.
    count = max((int(token[1:]) for token in TOKEN.findall(sql) if token[0] == "?"), default=0)
    return sql, rewriter.parameters[:count]


class Rewriter:
    def __init__(self, tokens: list[str], parameters: Parameters) -> None:
        # The next token is the last one.
        self.tokens = tokens[::-1]
        self.parameters = parameters
        self.calls: dict[str, str] = {}

    def until(self, ends: tuple[str, ...]) -> str:
        """Returns the new text up to one of the signs, outside of any parentheses."""
        parts, previous, depth = [], "", 0
        while self.tokens and not (depth == 0 and self.tokens[-1] in ends):
            token = self.tokens.pop()
            word = token.upper()
            depth += (token == "(") - (token == ")")

            is_known = word in SCALARS or word in functions.AGGREGATES
            if is_known and previous not in BEFORE_TABLE and self.take("("):
                token = self.call(word)
            elif word == "REGEXP" and self.is_operator(previous):
                token = f"REGEXP {literal(patterns.translate(self.pattern()))}"
            parts.append(token)
            previous = previous if token.isspace() else word
        return "".join(parts)

    def call(self, name: str) -> str:
        arguments = []
        while not self.take(")"):
            if not self.tokens:
                raise OperationalError(f"incomplete input: {name} lacks its closing parenthesis")
            arguments.append(self.argument(self.until((",", ")"))))
            self.take(",")

        function = SCALARS.get(name) or functions.AGGREGATES[name]
        suffix = [self.filter(name)] if name in functions.AGGREGATES else []
        try:
            inspect.signature(function).bind(*suffix, *arguments)
        except TypeError:
            raise OperationalError(f"wrong number of arguments to function {name}()") from None
        sql = function(*suffix, *arguments)

        if any(RANDOM.search(argument) and sql.count(argument) > arguments.count(argument) for argument in arguments):
            raise NotSupportedError(f"{name} of a random value is not supported: store the value first")
        if len(sql) > CHARACTERS_MAX:
            raise NotSupportedError(f"the arguments of {name} are nested too deeply: compute a part of them in Python")
        self.calls[f"+({sql}".rstrip(")")] = sql
        # The sign removes the affinity of a `CAST`, which the result of a function does not have.
        return f"(+({sql}))"

    def filter(self, name: str) -> str:
        """Returns the clause `FILTER` of an aggregate, or nothing."""
        clause = ""
        if self.take("FILTER") and self.take("("):
            clause = f" FILTER ({self.until((')',))})"
            self.take(")")
        if self.take("OVER"):
            raise NotSupportedError(f"SQLite has no window function {name}: compute it in Python")
        return clause

    def is_operator(self, previous: str) -> bool:
        """Tells `text REGEXP pattern` from the function `regexp(pattern, text)`, which is the server's own."""
        return previous not in ("", "(", ",", "SELECT", "WHERE", "AND", "OR", "WHEN") and self.peek() not in ",)"

    def pattern(self) -> str:
        pieces = []
        while True:
            opened = 0
            while self.take("("):
                opened += 1
            pieces.append(self.value_of(self.peek()))
            if not isinstance(pieces[-1], str | int) or not all(
                [self.take(self.peek()), *map(self.take, ")" * opened)]
            ):
                raise NotSupportedError(
                    "a regular expression must be a constant: pass a string, or use the server's own syntax with "
                    'Func(pattern, text, function="regexp")'
                )
            if not self.take("||"):
                return "".join(map(str, pieces))

    def argument(self, sql: str) -> Argument:
        argument = Argument(f"({sql.strip()})")
        argument.value = self.value_of(sql.strip())
        argument.call = self.calls.get(argument.lstrip("(").rstrip(")"))
        return argument

    def value_of(self, sql: str) -> Any:
        if isinstance(self.parameters, list) and re.fullmatch(r"\?\d+", sql):
            return self.parameters[int(sql[1:]) - 1]
        if isinstance(self.parameters, dict) and sql[:1] == ":":
            return self.parameters.get(sql[1:], UNKNOWN)
        if re.fullmatch(r"(?:'[^']*')+", sql):
            return sql[1:-1].replace("''", "'")
        if re.fullmatch(r"-?[0-9]+", sql):
            return int(sql)
        return None if sql.upper() == "NULL" else UNKNOWN

    def peek(self) -> str:
        return next((token for token in reversed(self.tokens) if not token.isspace()), "")

    def take(self, word: str) -> bool:
        """Removes the next token if it is this one."""
        if not word or self.peek().upper() != word.upper():
            return False
        while self.tokens.pop().isspace():
            pass
        return True
