"""Runs records on a database, and compares the results with the expected ones."""

import hashlib
import re
import sqlite3
from collections.abc import Iterable, Sequence
from contextlib import closing
from dataclasses import dataclass
from decimal import ROUND_HALF_UP, Decimal, localcontext
from typing import Protocol

from records import Query, Record, Statement, split

Value = None | int | float | str | bytes
Rows = Sequence[Sequence[Value]]

# The type of a column in a query record converts its values by SQLite's rules.
CONVERSIONS = {"I": "SELECT CAST(? AS INTEGER)", "R": "SELECT CAST(? AS REAL)", "T": "SELECT CAST(? AS BLOB)"}


class SqlError(Exception):
    """The database refused a statement. `is_unsupported` means that it refuses this feature by design."""

    def __init__(self, message: str, is_unsupported: bool = False) -> None:
        super().__init__(message)
        self.is_unsupported = is_unsupported


class Database(Protocol):
    """Both methods raise `SqlError`. Any other exception ends the run, so an outage cannot satisfy `statement error`."""

    def execute(self, statements: list[str]) -> None: ...

    def query(self, sql: str) -> Rows: ...


@dataclass(frozen=True)
class Failure:
    record: Record
    message: str
    is_unsupported: bool = False


def run(records: Iterable[Record], database: Database) -> list[Failure]:
    """Runs all records in order, and returns those that failed."""
    failures: list[Failure] = []
    labels: dict[str, str] = {}
    # A temporary table does not outlive its request, by design.
    temporary: set[str] = set()
    with closing(sqlite3.connect(":memory:")) as converter:
        for record in records:
            temporary.update(re.findall(r"(?i)\bCREATE\s+TEMP\w*\s+TABLE\s+(\w+)", record.sql))
            try:
                if isinstance(record, Query):
                    message = _compare(record, database.query(record.sql), labels, converter)
                else:
                    database.execute(split(record.sql))
                    message = None if record.succeeds else "succeeded, but should fail"
            except SqlError as error:
                if isinstance(record, Statement) and not record.succeeds:
                    continue
                missing = re.findall(r"no such table: (\w+)", str(error))
                failures.append(Failure(record, str(error), error.is_unsupported or not temporary.isdisjoint(missing)))
            else:
                failures += [Failure(record, message)] if message else []
    return failures


def _compare(query: Query, rows: Rows, labels: dict[str, str], converter: sqlite3.Connection) -> str | None:
    """Describes how `rows` differ from the expected result, if they do."""
    if rows and len(rows[0]) != len(query.types):
        return f"returned {len(rows[0])} columns, expected {len(query.types)}"
    rendered = [[_render(value, kind, converter) for value, kind in zip(row, query.types, strict=True)] for row in rows]
    if query.sort_mode == "rowsort":
        rendered.sort()
    values = [value for row in rendered for value in row]
    if query.sort_mode == "valuesort":
        values.sort()
    digest = hashlib.md5("".join(f"{value}\n" for value in values).encode(), usedforsecurity=False).hexdigest()
    summary = f"{len(values)} values hashing to {digest}"
    if list(query.expected) not in (values, [summary]):
        return f"returned {values[:20]} ({summary}), expected {list(query.expected[:20])}"
    if query.label and labels.setdefault(query.label, summary) != summary:
        return f"returned other values than an earlier query with the label {query.label}"
    return None


def _render(value: Value, kind: str, converter: sqlite3.Connection) -> str:
    if value is None:
        return "NULL"
    (converted,) = converter.execute(CONVERSIONS[kind], (value,)).fetchone()
    if kind == "I":
        # The format's integers have 32 bits.
        return str((converted + 2**31) % 2**32 - 2**31)
    if kind == "T":
        return re.sub(rb"[^ -~]", b"@", converted).decode() or "(empty)"
    # The files have 16 significant digits, rounded half up. SQLite's own `printf` differs between versions.
    with localcontext(rounding=ROUND_HALF_UP):
        return f"{Decimal(f'{converted:.15e}'):.3f}"
