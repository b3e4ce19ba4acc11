"""The module's backend outside WebAssembly: in-memory databases of the standard `sqlite3` module.

Each transaction works on its own copy, which gives it the isolation of a real one. It never waits for the write lock.
"""

import re
import sqlite3
import weakref
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

from .. import fakes
from . import errors
from .values import Outcome, Statement

VERSION: tuple[int, ...] = sqlite3.sqlite_version_info

_REFUSED = (sqlite3.SQLITE_ATTACH, sqlite3.SQLITE_TRANSACTION)


class _Copy(sqlite3.Connection):
    """A private copy of a database."""

    is_guarded = False

    def __init__(self, source: "_Copy | None" = None) -> None:
        super().__init__(":memory:", isolation_level=None, check_same_thread=False, cached_statements=0)
        if source is not None:
            source.backup(self)
        self.execute("PRAGMA foreign_keys = ON")
        this = weakref.proxy(self)
        self.set_authorizer(lambda action, *_: sqlite3.SQLITE_DENY if this.is_guarded and action in _REFUSED else sqlite3.SQLITE_OK)

    def __del__(self) -> None:
        self.close()

    def run(self, statement: Statement) -> Outcome:
        changes, self.is_guarded = self.total_changes, True
        try:
            parameters: Any = dict(zip(statement.names, statement.parameters)) or statement.parameters
            with closing(self.execute(statement.text, parameters)) as cursor:
                columns, rows = [(it[0], "") for it in cursor.description or ()], cursor.fetchall()
        finally:
            self.is_guarded = False
        affected, last_id = self.execute("SELECT changes(), last_insert_rowid()").fetchone()
        return Outcome(columns, rows, affected if self.total_changes != changes else 0, last_id)

    def run_all(self, statements: list[Statement]) -> list[Outcome]:
        """A single statement gets no savepoint, because it may itself create or release one."""
        if len(statements) == 1:
            return [self.run(statements[0])]
        self.execute("SAVEPOINT _bookshop_batch")
        try:
            return [self.run(it) for it in statements]
        except sqlite3.Error:
            if self.in_transaction:
                self.execute("ROLLBACK TO _bookshop_batch")
            raise
        finally:
            if self.in_transaction:
                self.execute("RELEASE _bookshop_batch")


class _State:
    def __init__(self) -> None:
        self.committed = _Copy()
        self.writer: weakref.WeakSet[Transaction] = weakref.WeakSet()
        self.migrations: set[str] = set()


class _Session:
    batch: Callable[..., list[Outcome]]

    def query(self, statement: Statement) -> Outcome:
        return self.batch([statement])[0]

    def script(self, text: str) -> int:
        return sum(it.affected for it in self.batch([Statement(it, [], []) for it in _split(text)]))


class Database(_Session):
    def __init__(self, name: str) -> None:
        self._state: _State = fakes._sqlite.get(name) or fakes._sqlite.setdefault(name, _State())

    def begin(self, mode: str) -> "Transaction":
        return Transaction(self._state, mode)

    def batch(self, statements: list[Statement]) -> list[Outcome]:
        transaction = self.begin("deferred")
        try:
            outcomes = transaction.batch(statements)
            transaction.commit()
            return outcomes
        finally:
            transaction.rollback()

    def migrate(self, directory: Path) -> None:
        files = [it for it in directory.iterdir() if it.suffix == ".sql" and it.name not in self._state.migrations and not it.name.startswith(".")]
        for file in sorted(files, key=lambda it: (int(re.split(r"\D", it.name)[0] or 0), it.name)):
            # As on a host, foreign keys are off and are checked afterwards, so that a file can rebuild a table.
            copy = _Copy(self._state.committed)
            try:
                copy.executescript(f"PRAGMA foreign_keys = OFF; {file.read_text('utf-8-sig')}")
                copy.commit()
                if orphan := copy.execute("PRAGMA foreign_key_check").fetchone():
                    raise sqlite3.IntegrityError(f"it leaves rows in {orphan[0]} that violate a foreign key")
            except sqlite3.Error as error:
                raise _converted(error, f"{file}: ") from None
            self._state.committed = copy
            self._state.migrations.add(file.name)


class Transaction(_Session):
    def __init__(self, state: _State, mode: str) -> None:
        self._state, self._mode = state, mode
        self._reads: list[tuple[list[Statement], list[Outcome]]] = []
        self._copy_database("ON")
        if mode == "immediate":
            self._lock()

    def _copy_database(self, query_only: str) -> None:
        self._copy = _Copy(self._state.committed)
        self._copy.executescript(f"PRAGMA query_only = {query_only}; BEGIN")

    def _lock(self) -> None:
        if self._state.writer:
            self.rollback()
            raise errors.busy("another transaction holds the write lock; end it first")
        self._state.writer.add(self)
        self._copy_database("OFF")
        if any(self._copy.run_all(statements) != outcomes for statements, outcomes in self._reads):
            self.rollback()
            raise errors.busy("another transaction changed rows that this one had read; run it again")

    def batch(self, statements: list[Statement]) -> list[Outcome]:
        self._check_open()
        try:
            if self not in self._state.writer and self._mode == "deferred":
                try:
                    self._reads.append((statements, outcomes := self._copy.run_all(statements)))
                    return outcomes
                except sqlite3.OperationalError as error:
                    if "readonly database" not in str(error):
                        raise
                self._lock()
            return self._copy.run_all(statements)
        except (sqlite3.Error, sqlite3.Warning) as error:
            if not self._copy.in_transaction:
                self.rollback()
            raise _converted(error) from None

    def commit(self) -> None:
        self._check_open()
        try:
            self._copy.commit()
            if self in self._state.writer:
                self._state.committed = self._copy
        except sqlite3.Error as error:
            raise _converted(error) from None
        finally:
            self.rollback()

    def rollback(self) -> None:
        self._copy.rollback()
        self._state.writer.discard(self)

    def _check_open(self) -> None:
        if not self._copy.in_transaction:
            raise errors.aborted("an earlier error ended the transaction; run it again")


def _converted(error: Exception, place: str = "") -> errors.Error:
    # Errors that the module finds itself have no code, and neither has any error in Python 3.10.
    fallbacks: dict[type, tuple[int, str]] = {sqlite3.IntegrityError: (19, "SQLITE_CONSTRAINT"), sqlite3.OperationalError: (1, "SQLITE_ERROR")}
    code, name = fallbacks.get(type(error), (21, "SQLITE_MISUSE"))
    return errors.refused(getattr(error, "sqlite_errorcode", code), getattr(error, "sqlite_errorname", name), f"{place}{error}")


def _split(script: str) -> Iterator[str]:
    """`executescript` would commit the open transaction."""
    start = 0
    for semicolon in re.finditer(";", script):
        if sqlite3.complete_statement(script[start : semicolon.end()]):
            yield script[start : semicolon.end()]
            start = semicolon.end()
    yield script[start:]
