"""Durable key-value stores."""

import json
from collections.abc import Iterator
from itertools import islice
from typing import Any

from ._backend import backend

# `items` reads this many values at a time, which bounds its memory.
BATCH_KEYS = 16


class Store:
    """The store that `stores` maps to `name` in the service's section. Failures raise `StoreError`."""

    def __init__(self, name: str = "default") -> None:
        self.name = _text(name)

    def get(self, key: str) -> bytes | None:
        """Returns the value of `key`, or `None` if the key does not exist."""
        return backend.store_get(self.name, _text(key))

    def set(self, key: str, value: bytes | str) -> None:
        """Sets `key`. Text is stored as UTF-8."""
        backend.store_set(self.name, _text(key), _bytes(value))

    def delete(self, key: str) -> None:
        """Deletes `key`, if it exists."""
        backend.store_delete(self.name, _text(key))

    def exists(self, key: str) -> bool:
        return backend.store_exists(self.name, _text(key))

    def increment(self, key: str, by: int = 1) -> int:
        """Atomically adds to a counter that starts at zero, and returns the new count."""
        if not isinstance(by, int) or not -(2**63) <= by < 2**63:
            raise ValueError(f"an increment must be a 64-bit integer, not {by!r}")
        return backend.store_increment(self.name, _text(key), by)

    def compare_and_swap(self, key: str, expected: bytes | str | None, value: bytes | str) -> bool:
        """Sets `key` only if its value is `expected`, where `None` means absent. Returns whether it did."""
        return backend.store_swap(self.name, _text(key), None if expected is None else _bytes(expected), _bytes(value))

    def get_json(self, key: str, default: Any = None) -> Any:
        value = self.get(key)
        return default if value is None else json.loads(value)

    def set_json(self, key: str, value: object) -> None:
        self.set(key, json.dumps(value))

    def keys(self, prefix: str = "") -> Iterator[str]:
        """Yields the keys that start with `prefix`, in ascending order."""
        # A listing resumes after its cursor, so it omits a key that equals the prefix.
        if _text(prefix) and self.exists(prefix):
            yield prefix
        cursor = prefix or None
        while True:
            keys, cursor = backend.store_page(self.name, cursor)
            for key in keys:
                if not key.startswith(prefix):
                    return
                yield key
            if cursor is None:
                return

    def items(self, prefix: str = "") -> Iterator[tuple[str, bytes]]:
        """Like `keys`, with each key's value."""
        keys = self.keys(prefix)
        while batch := list(islice(keys, BATCH_KEYS)):
            yield from ((key, value) for key, value in backend.store_get_many(self.name, batch) if value is not None)


def _text(key: str) -> str:
    # The bindings trap on a wrong type or a lone surrogate, so both must raise here.
    if not isinstance(key, str):
        raise TypeError(f"a key must be a str, not {type(key).__name__}")
    key.encode()
    return key


def _bytes(value: bytes | str) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if not isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError(f"a value must be bytes or a str, not {type(value).__name__}; use set_json for other types")
    return bytes(value)
