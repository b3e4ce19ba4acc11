"""The data behind the library in unit tests. A test fills or inspects it, and calls `reset` in `setUp`."""

from collections.abc import Callable
from typing import Any

#: The values that `bookshop.config` returns.
config: dict[str, str] = {}
#: The content of each store, by the store's name.
stores: dict[str, dict[str, bytes]] = {}
#: A handler for each database. It gets a statement and its parameters, and returns rows or the number of affected rows.
#: A transaction sends it `BEGIN`, and then `COMMIT` or `ROLLBACK`.
databases: dict[str, Callable[[str, list[Any]], list[dict[str, Any]] | int | None]] = {}
#: An object for each imported interface, with a method for each function.
services: dict[str, object] = {}
#: The name, the value and the labels of each recorded metric, in order.
metrics: list[tuple[str, float, dict[str, str]]] = []


def reset() -> None:
    """Empties all fakes."""
    for fake in (config, stores, databases, services, metrics):
        fake.clear()
