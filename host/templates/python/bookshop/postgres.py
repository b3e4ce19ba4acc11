"""SQL on the PostgreSQL databases under `postgres` in the service's section."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import date, time
from decimal import Decimal
from functools import partial
from typing import Any
from uuid import UUID

from ._backend import backend

Row = dict[str, Any]


class Statements:
    """Runs statements with the placeholders `$1`, `$2` and so on. Failures raise `DatabaseError`."""

    def __init__(self, run: Callable[[str, list[Any]], tuple[list[Row], int]]) -> None:
        self._run = run

    def query(self, statement: str, *parameters: object) -> list[Row]:
        """Returns the rows. Types other than booleans, integers, floats and `bytea` arrive as text."""
        return self._run(statement, [_plain(it) for it in parameters])[0]

    def execute(self, statement: str, *parameters: object) -> int:
        """Returns how many rows the statement affected."""
        return self._run(statement, [_plain(it) for it in parameters])[1]


class Database(Statements):
    """A database. Each statement outside `transaction` commits by itself."""

    def __init__(self, name: str = "default") -> None:
        super().__init__(partial(backend.sql_query, name))
        self.name = name

    @contextmanager
    def transaction(self) -> Iterator[Statements]:
        """Commits when the block ends, and rolls back if the block raises."""
        with backend.sql_transaction(self.name) as run:
            yield Statements(run)


def _plain(value: object) -> object:
    """Converts a parameter to a type that the host accepts."""
    if isinstance(value, int) and not -(2**63) <= value < 2**63:
        return str(value)
    if isinstance(value, str):
        # The bindings trap on a lone surrogate, so it must raise here.
        value.encode()
    if value is None or isinstance(value, (int, float, str, bytes)):
        return value
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, (Decimal, UUID)):
        return str(value)
    if isinstance(value, dict):
        return json.dumps(value)
    raise TypeError(f"a parameter cannot be a {type(value).__name__}; pass it as text in PostgreSQL's format")
