"""The module's backend inside WebAssembly. It calls `bookshop:platform/sql`, and converts its errors to exceptions."""

from collections.abc import Callable
from functools import partial
from typing import Any

from componentize_py_types import Err
from wit_world.imports import bookshop_sql as sql

from . import errors
from .values import Outcome, Statement

# SQLAlchemy needs a version before the host is available, so this is a lower bound.
VERSION: tuple[int, ...] = (3, 55, 0)
_CASES = {int: sql.Value_Integer, float: sql.Value_Real, str: sql.Value_Text, bytes: sql.Value_Blob}


class _Session:
    def __init__(self, query: Callable[..., Any], batch: Callable[..., Any], script: Callable[..., int]) -> None:
        self._query, self._batch, self._script = query, batch, script

    def query(self, statement: Statement) -> Outcome:
        return _outcome(_call(self._query, _statement(statement)))

    def batch(self, statements: list[Statement]) -> list[Outcome]:
        return [_outcome(it) for it in _call(self._batch, [_statement(it) for it in statements])]

    def script(self, text: str) -> int:
        return _call(self._script, text)


class Database(_Session):
    def __init__(self, name: str) -> None:
        super().__init__(partial(sql.query, name), partial(sql.batch, name), partial(sql.script, name))
        self._name = name

    def begin(self, mode: str) -> "Transaction":
        return Transaction(_call(sql.Transaction.begin, self._name, sql.Mode[mode.upper().replace("-", "_")]))


class Transaction(_Session):
    """`commit` and `rollback` release the resource, so nothing may be called after them."""

    def __init__(self, resource: Any) -> None:
        super().__init__(resource.query, resource.batch, resource.script)
        self._resource = resource

    def commit(self) -> None:
        with self._resource:
            _call(self._resource.commit)

    def rollback(self) -> None:
        with self._resource:
            self._resource.rollback()


def _statement(statement: Statement) -> Any:
    parameters = [sql.Value_Null() if it is None else _CASES[type(it)](it) for it in statement.parameters]
    return sql.Statement(statement.text, parameters, statement.names)


def _outcome(outcome: Any) -> Outcome:
    rows = [tuple([getattr(cell, "value", None) for cell in row]) for row in outcome.rows]
    return Outcome([(it.name, it.declared_type) for it in outcome.columns], rows, outcome.affected, outcome.last_insert_id)


def _call(function: Callable[..., Any], *arguments: Any) -> Any:
    try:
        return function(*arguments)
    except Err as error:
        case, detail = type(error.value), error.value.value
    if case is sql.Error_Refused:
        raise errors.refused(detail.code, detail.name, detail.message)
    if case is sql.Error_Unavailable:
        raise errors.unavailable(detail.message, detail.maybe_executed)
    kinds: dict[type, Callable[[str], errors.Error]] = {
        sql.Error_NotConfigured: errors.InterfaceError,
        sql.Error_Busy: errors.busy,
        sql.Error_Aborted: errors.aborted,
        sql.Error_LimitExceeded: errors.OperationalError,
    }
    raise kinds[case](detail)
