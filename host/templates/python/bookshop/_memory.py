"""The library's backend outside WebAssembly. It has the functions of `guest/host.py`, on the data of `fakes.py`."""

import hashlib
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from . import fakes
from .errors import DatabaseError, Error, PasswordError, StoreError

# The limits of a real store.
KEY_BYTES_MAX = 3_000
VALUE_BYTES_MAX = 1_000_000
PAGE_KEYS = 1_000


def config_get(key: str) -> str | None:
    return fakes.config.get(key)


def _store(name: str) -> dict[str, bytes]:
    return fakes.stores.setdefault(name, {})


def store_get(name: str, key: str) -> bytes | None:
    return _store(name).get(key)


def store_get_many(name: str, keys: list[str]) -> list[tuple[str, bytes | None]]:
    return [(key, store_get(name, key)) for key in keys]


def store_set(name: str, key: str, value: bytes) -> None:
    if len(key.encode()) > KEY_BYTES_MAX or len(value) > VALUE_BYTES_MAX:
        raise StoreError(f"a key has at most {KEY_BYTES_MAX} bytes, and a value at most {VALUE_BYTES_MAX}")
    _store(name)[key] = value


def store_delete(name: str, key: str) -> None:
    _store(name).pop(key, None)


def store_exists(name: str, key: str) -> bool:
    return key in _store(name)


def store_increment(name: str, key: str, by: int) -> int:
    try:
        count = int(_store(name).get(key, b"0")) + by
    except ValueError:
        raise StoreError(f"the value of {key} is not a number") from None
    store_set(name, key, b"%d" % count)
    return count


def store_swap(name: str, key: str, expected: bytes | None, value: bytes) -> bool:
    if store_get(name, key) != expected:
        return False
    store_set(name, key, value)
    return True


def store_page(name: str, cursor: str | None) -> tuple[list[str], str | None]:
    keys = sorted(key for key in _store(name) if cursor is None or key > cursor)
    return keys[:PAGE_KEYS], keys[PAGE_KEYS - 1] if len(keys) > PAGE_KEYS else None


def sql_query(database: str, statement: str, parameters: list[Any]) -> tuple[list[dict[str, Any]], int]:
    if database not in fakes.databases:
        raise DatabaseError(f'the test has no database {database}; set bookshop.fakes.databases["{database}"] to a handler')
    result = fakes.databases[database](statement, parameters)
    return (result, len(result)) if isinstance(result, list) else ([], result or 0)


@contextmanager
def sql_transaction(database: str) -> Iterator[Callable[[str, list[Any]], tuple[list[dict[str, Any]], int]]]:
    sql_query(database, "BEGIN", [])
    try:
        yield partial(sql_query, database)
    except BaseException:
        sql_query(database, "ROLLBACK", [])
        raise
    sql_query(database, "COMMIT", [])


def metric(kind: str, name: str, value: float, labels: list[tuple[str, str]]) -> None:
    fakes.metrics.append((name, value, dict(labels)))


def _fake_hash(password: str, salt: str) -> str:
    return f"$fake${salt}${hashlib.sha256((salt + password).encode()).hexdigest()}"


def password_hash(password: str) -> str:
    return _fake_hash(password, os.urandom(8).hex())


def password_verify(password: str, hashed: str) -> bool:
    if password_needs_rehash(hashed):
        raise PasswordError("outside WebAssembly, only hashes from passwords.hash can be verified")
    return _fake_hash(password, hashed.split("$")[2]) == hashed


def password_needs_rehash(hashed: str) -> bool:
    return not hashed.startswith("$fake$")


def call(interface: str, function: str, /, *arguments: Any, **named: Any) -> Any:
    for name, service in fakes.services.items():
        if name.replace("-", "_") == interface:
            return getattr(service, function)(*arguments, **named)
    raise Error(f'the test has no service {interface}; set bookshop.fakes.services["{interface}"] to an object with its functions')
