"""A dictionary that the host stores, on the disks of several hosts if it is replicated.

All writes of a call commit atomically when the call returns.
"""

import json
from collections.abc import Iterator, MutableMapping
from typing import Any

from wit_world.imports import storage

# The number of keys read per scan.
PAGE = 100


class Kept(MutableMapping[str, Any]):
    """Keys are strings. Values are any JSON value."""

    def __getitem__(self, key: str) -> Any:
        value = storage.get(key.encode())
        if value is None:
            raise KeyError(key)
        return json.loads(value)

    def __setitem__(self, key: str, value: Any) -> None:
        storage.set(key.encode(), json.dumps(value).encode())

    def __delitem__(self, key: str) -> None:
        if not storage.delete(key.encode()):
            raise KeyError(key)

    def __iter__(self) -> Iterator[str]:
        low = b""
        while page := storage.scan(low, None, PAGE, False):
            yield from (key.decode() for key, _ in page)
            # The smallest possible next key.
            low = page[-1][0] + b"\0"

    def __len__(self) -> int:
        return sum(1 for _ in self)
