"""Cursors and their rows. The host returns a whole result at once, so fetching never fails or waits."""

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any

from . import values
from .errors import ProgrammingError
from .values import Outcome, Parameters

if TYPE_CHECKING:
    from typing import Self

    from .connection import Connection


class Cursor:
    def __init__(self, connection: "Connection") -> None:
        self.connection = connection
        self.row_factory = connection.row_factory
        self.arraysize = 1
        #: Seven items for each column, of which the first two are its name and its declared type.
        self.description: tuple[tuple[Any, ...], ...] | None = None
        #: How many rows the last statement returned or changed.
        self.rowcount = -1
        #: The rowid of the row that the last `INSERT` added.
        self.lastrowid: int | None = None
        self._rows: Iterator[tuple[Any, ...]] = iter(())
        self._is_closed = False

    def execute(self, sql: str, parameters: Parameters = ()) -> "Self":
        """Runs one statement. `?` takes its value from a sequence, and `:name` from a mapping."""
        self._clear()
        return self._load([self.connection._query(values.statement(sql, parameters))])

    def executemany(self, sql: str, parameters: Iterable[Parameters]) -> "Self":
        """Runs a statement with each set of parameters, in one request. If one fails, none has an effect."""
        self._clear()
        return self._load(self.connection._batch([values.statement(sql, it) for it in parameters]))

    def executescript(self, sql: str) -> "Self":
        """Like `executemany`, for statements without parameters that are separated by semicolons."""
        self._clear()
        self.rowcount = self.connection._script(values.text(sql, "the SQL"))
        return self

    def _clear(self) -> None:
        self._check_open()
        self.description, self.rowcount, self._rows = None, -1, iter(())

    def _load(self, outcomes: list[Outcome]) -> "Self":
        self.rowcount = sum(len(it.rows) if it.columns else it.affected for it in outcomes)
        self._rows = (row for it in outcomes for row in it.rows)
        if outcomes and outcomes[0].columns:
            self.description = tuple((name, declared or None, None, None, None, None, None) for name, declared in outcomes[0].columns)
        if any(it.affected for it in outcomes):
            self.lastrowid = outcomes[-1].last_insert_id
        return self

    def _check_open(self) -> None:
        self.connection._check_open()
        if self._is_closed:
            raise ProgrammingError("the cursor is closed")

    def _fetch(self, count: int | None) -> list[Any]:
        self._check_open()
        rows = islice(self._rows, count)
        return [self.row_factory(self, row) for row in rows] if self.row_factory else list(rows)

    def fetchone(self) -> Any:
        return next(iter(self._fetch(1)), None)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        return self._fetch(self.arraysize if size is None else size)

    def fetchall(self) -> list[Any]:
        return self._fetch(None)

    def setinputsizes(self, sizes: object) -> None:
        """Does nothing, as PEP 249 allows."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Does nothing, as PEP 249 allows."""

    def close(self) -> None:
        self._is_closed, self._rows = True, iter(())

    def __iter__(self) -> "Self":
        return self

    def __next__(self) -> Any:
        for row in self._fetch(1):
            return row
        raise StopIteration

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


class Row(tuple[Any, ...]):
    """A `row_factory` whose rows also take a column's name, in any case, as an index. `dict(row)` works."""

    _description: tuple[tuple[Any, ...], ...]

    def __new__(cls, cursor: Cursor, row: tuple[Any, ...]) -> "Self":
        self = super().__new__(cls, row)
        self._description = cursor.description or ()
        return self

    def keys(self) -> list[str]:
        return [column[0] for column in self._description]

    def __getitem__(self, key: Any) -> Any:
        if not isinstance(key, str):
            return super().__getitem__(key)
        for column, value in zip(self._description, self):
            if column[0].lower() == key.lower():
                return value
        raise IndexError(f"the row has no column {key}; it has {', '.join(self.keys())}")
