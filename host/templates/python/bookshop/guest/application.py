"""Finds the user's application, and passes the host's calls to it."""

import importlib
import os
import traceback
from collections.abc import Callable
from functools import partial
from typing import Any

from .. import _calls
from ..checks import contract
from . import asgi, wsgi
from .exchange import Exchange
from .streams import RawInput

Serve = Callable[[Exchange, str], None]


def server_for(kind: str, app: Callable[..., Any]) -> Serve:
    if kind == "asgi":
        return asgi.Server(app).serve
    return partial(wsgi.serve if kind == "wsgi" else _answer, app)


def _answer(answer: Callable[..., Any], exchange: Exchange, base: str) -> None:
    target = f"{exchange.path}?{exchange.query}" if exchange.query else exchange.path
    exchange.respond(*answer(exchange.method, target, RawInput(exchange.read).readall()))


class HttpHandler:
    """Implements `wasi:http/incoming-handler`."""

    def __init__(self) -> None:
        self.serve: Serve | None = None
        self.base: str | None = None

    def load(self) -> Serve:
        self.serve = server_for(*contract.application(importlib.import_module("service")))
        return self.serve

    def handle(self, request: Any, outparam: Any) -> None:
        exchange = Exchange(request, outparam)
        try:
            base = self.base
            if base is None:
                base = self.base = os.environ.get("BASE_PATH", "").rstrip("/")
            if base and not (exchange.path + "/").startswith(base + "/"):
                base = ""
            (self.serve or self.load())(exchange, base)
        except BaseException:  # noqa: BLE001 - anything that escapes would trap, including `SystemExit`
            traceback.print_exc()
            if exchange.writer is None:
                exchange.respond(500, "Internal Server Error\n")
        finally:
            _calls.end()
            exchange.close()


class Exported:
    """Stands in for a class of `app.py`, because the bindings need an instance before that module may be imported."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._instance: object = None

    def _load(self) -> object:
        self._instance = getattr(importlib.import_module("app"), self._name)()
        return self._instance

    def __getattr__(self, function: str) -> Any:
        return partial(_call, getattr(self._load() if self._instance is None else self._instance, function))


def _call(function: Callable[..., Any], *arguments: Any) -> Any:
    try:
        return function(*arguments)
    finally:
        _calls.end()
