"""Connections, which decide when a transaction begins and ends."""

import re
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from .. import _calls
from . import errors, values
from .cursor import Cursor
from .values import Outcome, Parameters, Statement

if sys.platform == "wasi":
    from . import _host as backend
else:
    from . import _memory as backend

if TYPE_CHECKING:
    from typing import Self

MODES = ("deferred", "immediate", "read-only")
# Each alternative matches in only one way, so that long comments cannot cause backtracking.
_GAP = r"(?:[\s\ufeff]|--[^\n]*(?![^\n])|/\*(?:[^*]|\*(?!/))*\*/)"
_CONTROL = rf"{_GAP}*(BEGIN|COMMIT|END|ROLLBACK)(?:{_GAP}+(DEFERRED|IMMEDIATE|EXCLUSIVE))?(?:{_GAP}+TRANSACTION)?{_GAP}*"
_STATEMENT = re.compile(rf"{_CONTROL}(?:;{_GAP}*)*", re.IGNORECASE)
_SCRIPT_START = re.compile(rf"{_CONTROL};", re.IGNORECASE)
# A final `END` could belong to a trigger.
_SCRIPT_END = re.compile(r";\s*COMMIT(?:\s+TRANSACTION)?[\s;]*\Z", re.IGNORECASE)


class Connection:
    """A connection to the database that `databases` maps to `database`. It holds nothing of the host except an open transaction.

    Its first statement begins a transaction in `mode`, which lasts until `commit`, `rollback` or the end of the request.
    With `autocommit`, each statement commits by itself unless it follows `BEGIN`.
    """

    Warning, Error, InterfaceError, DatabaseError = errors.Warning, errors.Error, errors.InterfaceError, errors.DatabaseError
    DataError, OperationalError, IntegrityError = errors.DataError, errors.OperationalError, errors.IntegrityError
    InternalError, ProgrammingError, NotSupportedError = errors.InternalError, errors.ProgrammingError, errors.NotSupportedError

    def __init__(self, database: str = "default", *, mode: str = "deferred", autocommit: bool = False) -> None:
        self.database = values.text(database, "the database's name")
        #: A change of `mode` or `autocommit` applies from the next transaction.
        self.mode = _checked(mode)
        self.autocommit = autocommit
        #: Converts the rows of new cursors. It gets the cursor and a tuple.
        self.row_factory: Callable[[Cursor, tuple[Any, ...]], Any] | None = None
        self._transaction: backend.Transaction | None = None
        self._is_closed = self._has_changes = self._can_restart = False

    @property
    def in_transaction(self) -> bool:
        return self._transaction is not None

    def cursor(self) -> Cursor:
        self._check_open()
        return Cursor(self)

    def execute(self, sql: str, parameters: Parameters = ()) -> Cursor:
        return self.cursor().execute(sql, parameters)

    def executemany(self, sql: str, parameters: Iterable[Parameters]) -> Cursor:
        return self.cursor().executemany(sql, parameters)

    def executescript(self, sql: str) -> Cursor:
        return self.cursor().executescript(sql)

    def commit(self) -> None:
        """Commits the open transaction, if any. The transaction ends even if this raises."""
        self._check_open()
        if transaction := self._take():
            transaction.commit()

    def rollback(self) -> None:
        self._check_open()
        if transaction := self._take():
            transaction.rollback()

    def close(self) -> None:
        """Rolls back the open transaction, if any."""
        if not self._is_closed:
            self.rollback()
            self._is_closed = True

    def __enter__(self) -> "Self":
        return self

    def __exit__(self, kind: object, *error: object) -> None:
        """Commits, or rolls back if the block raised. The connection stays open."""
        if kind is None:
            self.commit()
        elif not self._is_closed:
            self.rollback()

    def _check_open(self) -> None:
        if self._is_closed:
            raise errors.ProgrammingError("the connection is closed")

    def _begin(self, mode: str) -> None:
        self._transaction = backend.Database(self.database).begin(_checked(mode))
        _calls.holders.add(self)

    def _take(self) -> "backend.Transaction | None":
        transaction, self._transaction = self._transaction, None
        self._has_changes = self._can_restart = False
        _calls.holders.discard(self)
        return transaction

    def _end_call(self) -> None:
        if self._has_changes:
            print(f"warning: uncommitted changes to the database {self.database} were rolled back; call commit()", file=sys.stderr)
        self.rollback()

    @contextmanager
    def _session(self) -> Iterator["backend.Database | backend.Transaction"]:
        """A transaction that the host has ended stays current, so that its remaining statements cannot commit without the others."""
        is_single = self._transaction is None and self.autocommit
        if self._transaction is None and (not self.autocommit or self.mode == "read-only"):
            self._begin(self.mode)
            self._can_restart = True
        try:
            yield self._transaction or backend.Database(self.database)
        finally:
            if is_single:
                self.rollback()

    def _query(self, statement: Statement) -> Outcome:
        if control := _STATEMENT.fullmatch(statement.text):
            self._control(control)
            return Outcome([], [], 0, 0)
        with self._session() as session:
            outcome = session.query(statement)
        self._note(outcome.affected, is_read=bool(outcome.columns))
        return outcome

    def _batch(self, statements: list[Statement]) -> list[Outcome]:
        if not statements:
            return []
        with self._session() as session:
            outcomes = session.batch(statements)
        self._note(sum(it.affected for it in outcomes))
        return outcomes

    def _script(self, text: str) -> int:
        start, end = _SCRIPT_START.match(text), _SCRIPT_END.search(text)
        if start and end and start[1].upper() == "BEGIN":
            self._control(start)
            with self:
                return self._script(text[start.end() : end.start() + 1])
        with self._session() as session:
            affected = session.script(text)
        self._note(affected)
        return affected

    def _note(self, affected: int, is_read: bool = False) -> None:
        self._has_changes |= self.in_transaction and affected > 0
        self._can_restart &= is_read and affected == 0

    def _control(self, control: re.Match[str]) -> None:
        """The host refuses these statements as SQL."""
        verb, lock = control[1].upper(), (control[2] or "").upper()
        if verb == "ROLLBACK":
            self.rollback()
        elif verb != "BEGIN":
            self.commit()
        elif self.in_transaction and not self._can_restart:
            raise errors.refused(1, "SQLITE_ERROR", "cannot start a transaction within a transaction; call commit() or rollback() first")
        else:
            # Code that was written for `sqlite3` expects that a `SELECT` leaves no transaction open.
            self.rollback()
            self._begin(self.mode if not lock or self.mode == "read-only" else "deferred" if lock == "DEFERRED" else "immediate")


def _checked(mode: str) -> str:
    if mode not in MODES:
        raise errors.ProgrammingError(f"there is no mode {mode!r}; use one of {', '.join(MODES)}")
    return mode
