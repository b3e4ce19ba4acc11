"""The to-do list, with one JSON value per item in the store."""

import json
from typing import Any

from bookshop import Store

Todo = dict[str, Any]

PREFIX = "todo/"
store = Store()


def everything() -> list[Todo]:
    todos = [json.loads(value) for _, value in store.items(PREFIX)]
    return sorted(todos, key=lambda todo: (todo["order"], todo["id"]))


def find(todo_id: int) -> Todo | None:
    return store.get_json(f"{PREFIX}{todo_id}")


def add(fields: Todo) -> Todo:
    todo_id = store.increment("last-id")
    todo = {"id": todo_id, "completed": False, "order": todo_id, **fields}
    store.set_json(f"{PREFIX}{todo_id}", todo)
    return todo


def change(todo_id: int, fields: Todo) -> Todo | None:
    """Retries if another request changes the item in between, so that neither change is lost."""
    key = f"{PREFIX}{todo_id}"
    while (before := store.get(key)) is not None:
        todo = {**json.loads(before), **fields}
        if store.compare_and_swap(key, before, json.dumps(todo)):
            return todo
    return None


def remove(todo_id: int) -> None:
    store.delete(f"{PREFIX}{todo_id}")


def clear() -> None:
    for key in store.keys(PREFIX):
        store.delete(key)
