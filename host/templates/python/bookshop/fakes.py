"""The data behind the library in unit tests. A test fills or inspects it, and calls `reset` in `setUp`."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from . import _calls

#: The values that `bookshop.config` returns.
config: dict[str, str] = {}
#: The content of each store, by the store's name.
stores: dict[str, dict[str, bytes]] = {}
#: A handler for each PostgreSQL database. It gets a statement and its parameters, and returns rows or the number of affected rows.
#: A transaction sends it `BEGIN`, and then `COMMIT` or `ROLLBACK`.
databases: dict[str, Callable[[str, list[Any]], list[dict[str, Any]] | int | None]] = {}
#: An object for each imported interface, with a method for each function.
services: dict[str, object] = {}
#: The name, the value and the labels of each recorded metric, in order.
metrics: list[tuple[str, float, dict[str, str]]] = []
# The databases of `bookshop.sql`, by name. Each starts empty.
_sqlite: dict[str, Any] = {}


def migrate(directory: str | Path, database: str = "default") -> None:
    """Applies the new `.sql` files in `directory` to a database of `bookshop.sql`, in the order of their numbers."""
    from .sql._memory import Database

    Database(database).migrate(Path(directory))


def reset() -> None:
    """Empties all fakes, and rolls back open transactions of `bookshop.sql`."""
    _calls.end()
    for fake in (config, stores, databases, services, metrics, _sqlite):
        fake.clear()
