"""Calls to other services."""

from collections.abc import Callable
from functools import partial
from typing import Any

from ._backend import backend


class Service:
    """An interface that `wit/world.wit` imports: `Service("greeter").greet("Ann")`.

    A function that returns a `result` returns its `ok` payload, or raises `ServiceError`.
    """

    def __init__(self, interface: str) -> None:
        self._interface = interface.replace("-", "_")

    def __getattr__(self, function: str) -> Callable[..., Any]:
        if function.startswith("_"):
            raise AttributeError(function)
        return partial(backend.call, self._interface, function)
