"""Converts parameters to SQLite's five types, and defines the type objects and constructors of PEP 249."""

import time as clock
from collections.abc import Mapping, Sequence
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any, NamedTuple
from uuid import UUID

from .errors import DataError, ProgrammingError

Value = int | float | str | bytes | None
Parameters = Sequence[Any] | Mapping[str, Any]


class Statement(NamedTuple):
    text: str
    parameters: list[Value]
    #: The name of each parameter. Empty to bind them by position.
    names: list[str]


class Outcome(NamedTuple):
    #: The name and the declared type of each column.
    columns: list[tuple[str, str]]
    rows: list[tuple[Value, ...]]
    affected: int
    last_insert_id: int


def statement(sql: str, parameters: Parameters) -> Statement:
    sql = text(sql, "the SQL")
    if isinstance(parameters, Mapping):
        # The mapping may also hold values that are not meant for the database.
        names = [name for name in parameters if isinstance(name, str) and name in sql]
        return Statement(sql, [_adapt(parameters[name], name) for name in names], names)
    if isinstance(parameters, (str, bytes)) or not isinstance(parameters, Sequence):
        raise ProgrammingError(f"the parameters must be a sequence or a mapping, not {type(parameters).__name__}; write (value,) for one")
    return Statement(sql, [_adapt(value, number) for number, value in enumerate(parameters, 1)], [])


def text(value: str, what: str) -> str:
    """The bindings trap on a wrong type or a lone surrogate, so both must raise here."""
    if not isinstance(value, str):
        raise ProgrammingError(f"{what} must be a str, not {type(value).__name__}")
    try:
        return value.encode().decode()
    except UnicodeEncodeError:
        raise DataError(f"{what} contains a lone surrogate; pass binary data as bytes") from None


def _adapt(value: object, name: int | str) -> Value:
    if value is None:
        return None
    if isinstance(value, str):
        return text(value, f"parameter {name}")
    if isinstance(value, int):
        if not -(2**63) <= value < 2**63:
            raise DataError(f"parameter {name} does not fit a 64-bit integer; pass it as text")
        return int(value)
    if isinstance(value, float):
        return float(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if isinstance(value, datetime):
        # With a space, the text compares correctly with `CURRENT_TIMESTAMP`.
        return value.isoformat(" ")
    if isinstance(value, (date, time)):
        return value.isoformat()
    if isinstance(value, (Decimal, UUID)):
        return str(value)
    raise ProgrammingError(f"parameter {name} cannot be a {type(value).__name__}; pass a number, text or bytes")


class _TypeObject:
    """Equals each declared type that contains one of the words, which is how SQLite reads such types."""

    def __init__(self, *words: str) -> None:
        self._words = words

    def __eq__(self, other: object) -> bool:
        return other is self or (isinstance(other, str) and any(word in other.upper() for word in self._words))

    __hash__ = object.__hash__


STRING = _TypeObject("CHAR", "CLOB", "TEXT")
BINARY = _TypeObject("BLOB")
NUMBER = _TypeObject("INT", "REAL", "FLOA", "DOUB", "NUMERIC", "DECIMAL", "BOOL")
DATETIME = _TypeObject("DATE", "TIME")
# A rowid has the declared type `INTEGER`, so nothing tells it from a number.
ROWID = _TypeObject()

Binary = bytes
Date = date
Time = time
Timestamp = datetime


def DateFromTicks(ticks: float) -> date:
    return Date(*clock.localtime(ticks)[:3])


def TimeFromTicks(ticks: float) -> time:
    return Time(*clock.localtime(ticks)[3:6])


def TimestampFromTicks(ticks: float) -> datetime:
    return Timestamp(*clock.localtime(ticks)[:6])
