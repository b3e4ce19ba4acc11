"""The library's backend inside WebAssembly. It calls the host's interfaces, and converts their errors to exceptions."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from componentize_py_types import Err
from wit_world import imports
from wit_world.imports import bookshop_passwords as passwords
from wit_world.imports import bookshop_postgres as postgres
from wit_world.imports import bookshop_telemetry as telemetry
from wit_world.imports import wasi_config_store

from ..errors import ConfigError, DatabaseError, Error, PasswordError, ServiceError, StoreError

# The world has no key-value interfaces unless the service has a store, so these are looked up on use.
_imports: Any = imports


def config_get(key: str) -> str | None:
    try:
        return wasi_config_store.get(key)
    except Err as error:
        raise ConfigError(f"cannot read {key}: {error.value.value}") from None


def _no_store(name: str) -> StoreError:
    return StoreError(f'the service has no store {name}; add stores = {{ {name} = "data" }} to its section, and a section [store.data]')


def _with_bucket(name: str, operation: Callable[[Any], Any]) -> Any:
    if not hasattr(imports, "wasi_keyvalue_store"):
        raise _no_store(name)
    try:
        with _imports.wasi_keyvalue_store.open(name) as bucket:
            return operation(bucket)
    except Err as error:
        cause = error.value
    # Only `other` has a message. The remaining cases mean that the name is not mapped.
    raise StoreError(f"store {name}: {cause.value}") if hasattr(cause, "value") else _no_store(name)


def store_get(name: str, key: str) -> bytes | None:
    return _with_bucket(name, lambda bucket: bucket.get(key))


def store_get_many(name: str, keys: list[str]) -> list[tuple[str, bytes | None]]:
    return _with_bucket(name, lambda bucket: _imports.wasi_keyvalue_batch.get_many(bucket, keys))


def store_set(name: str, key: str, value: bytes) -> None:
    _with_bucket(name, lambda bucket: bucket.set(key, value))


def store_delete(name: str, key: str) -> None:
    _with_bucket(name, lambda bucket: bucket.delete(key))


def store_exists(name: str, key: str) -> bool:
    return _with_bucket(name, lambda bucket: bucket.exists(key))


def store_increment(name: str, key: str, by: int) -> int:
    return _with_bucket(name, lambda bucket: _imports.wasi_keyvalue_atomics.increment(bucket, key, by))


def store_swap(name: str, key: str, expected: bytes | None, value: bytes) -> bool:
    def swap(bucket: Any) -> bool:
        atomics = _imports.wasi_keyvalue_atomics
        cas = atomics.Cas.new(bucket, key)
        if cas.current() != expected:
            return False
        try:
            atomics.swap(cas, value)
        except Err as error:
            if isinstance(error.value, atomics.CasError_StoreError):
                raise Err(error.value.value) from None
            return False
        return True

    return _with_bucket(name, swap)


def store_page(name: str, cursor: str | None) -> tuple[list[str], str | None]:
    page = _with_bucket(name, lambda bucket: bucket.list_keys(cursor))
    return page.keys, page.cursor


def _sql(function: Callable[..., Any], *arguments: Any) -> Any:
    try:
        return function(*arguments)
    except Err as error:
        cause = error.value
    if isinstance(cause, postgres.Error_Refused):
        raise DatabaseError(cause.value.message, cause.value.code, cause.value.constraint)
    if isinstance(cause, postgres.Error_Unavailable):
        raise DatabaseError(cause.value.message, maybe_executed=cause.value.maybe_executed)
    raise DatabaseError(cause.value, maybe_executed=isinstance(cause, postgres.Error_TooLarge))


def _parameter(value: Any) -> Any:
    cases: list[tuple[type, Any]] = [
        (bool, postgres.Value_Boolean),
        (int, postgres.Value_Integer),
        (float, postgres.Value_Float),
        (str, postgres.Value_Text),
        (bytes, postgres.Value_Bytes),
    ]
    return next((case(value) for kind, case in cases if isinstance(value, kind)), postgres.Value_Null())


def _rows(outcome: postgres.Outcome) -> tuple[list[dict[str, Any]], int]:
    return [{column: getattr(cell, "value", None) for column, cell in zip(outcome.columns, row)} for row in outcome.rows], outcome.affected


def sql_query(database: str, statement: str, parameters: list[Any]) -> tuple[list[dict[str, Any]], int]:
    return _rows(_sql(postgres.query, database, statement, [_parameter(it) for it in parameters]))


@contextmanager
def sql_transaction(database: str) -> Iterator[Callable[[str, list[Any]], tuple[list[dict[str, Any]], int]]]:
    def run(statement: str, parameters: list[Any]) -> tuple[list[dict[str, Any]], int]:
        if transaction.handle is None:
            raise DatabaseError("the transaction has ended; run the statement inside its `with` block")
        return _rows(_sql(transaction.query, statement, [_parameter(it) for it in parameters]))

    # The host rolls back a transaction that is dropped before its commit.
    with _sql(postgres.Transaction.begin, database) as transaction:
        yield run
        _sql(transaction.commit)


def metric(kind: str, name: str, value: float, labels: list[tuple[str, str]]) -> None:
    getattr(telemetry, kind)(name, value, labels)


def password_hash(password: str) -> str:
    try:
        return passwords.hash(password)
    except Err as error:
        raise PasswordError(error.value) from None


def password_verify(password: str, hashed: str) -> bool:
    try:
        return passwords.verify(password, hashed)
    except Err as error:
        raise PasswordError(error.value) from None


def password_needs_rehash(hashed: str) -> bool:
    return passwords.needs_rehash(hashed)


def call(interface: str, function: str, /, *arguments: Any, **named: Any) -> Any:
    module = sys.modules.get(f"wit_world.imports.{interface}")
    if module is None:
        raise Error(f"the service does not import an interface {interface}; add it to wit/world.wit")
    try:
        return getattr(module, function)(*arguments, **named)
    except Err as error:
        raise ServiceError(error.value) from None
