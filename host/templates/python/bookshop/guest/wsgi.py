"""Serves a request with a WSGI application (PEP 3333)."""

import io
import sys
from collections.abc import Callable, Iterator
from functools import cached_property
from typing import Any
from urllib.parse import unquote

from .exchange import Exchange
from .streams import Headers, RawInput

BUFFER_BYTES = 4096
CONSTANTS = {
    "SERVER_PROTOCOL": "HTTP/1.1",
    "wsgi.version": (1, 0),
    "wsgi.input_terminated": True,
    "wsgi.multithread": False,
    "wsgi.multiprocess": True,
    "wsgi.run_once": False,
}
VARIABLES = ("REQUEST_METHOD", "SCRIPT_NAME", "PATH_INFO", "QUERY_STRING", "HTTP_HOST", "SERVER_NAME", "SERVER_PORT")
# Copying a dictionary is faster than growing one.
TEMPLATE: dict[str, Any] = CONSTANTS | dict.fromkeys((*VARIABLES, "wsgi.url_scheme", "wsgi.errors", "wsgi.input"))


@io.BufferedIOBase.register
class _Input:
    """The request body. Most requests never read it, so the buffered file is created on first use."""

    def __init__(self, exchange: Exchange) -> None:
        self._exchange = exchange

    @cached_property
    def _file(self) -> io.BufferedReader:
        return io.BufferedReader(RawInput(self._exchange.read), BUFFER_BYTES)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._file, name)

    def __iter__(self) -> Iterator[bytes]:
        return self._file

    def __next__(self) -> bytes:
        return next(self._file)

    def __enter__(self) -> io.BufferedReader:
        return self._file

    def __exit__(self, *error: object) -> None:
        self._file.close()


def environment(exchange: Exchange, base: str) -> dict[str, Any]:
    path = exchange.path
    if "%" in path or not path.isascii():
        path = unquote(path.encode(), "latin-1")
    environ = TEMPLATE.copy()
    for name, raw in exchange.headers:
        # `X_User` and `X-User` would share a key, which lets a client forge a header that a proxy sets.
        if "_" in name:
            continue
        key = name.upper().replace("-", "_")
        if key not in ("CONTENT_TYPE", "CONTENT_LENGTH"):
            key = "HTTP_" + key
        value = raw.decode("latin-1")
        environ[key] = environ[key] + ("; " if key == "HTTP_COOKIE" else ",") + value if key in environ else value
    environ["REQUEST_METHOD"] = exchange.method
    environ["SCRIPT_NAME"] = base
    environ["PATH_INFO"] = path[len(base) :]
    environ["QUERY_STRING"] = exchange.query if exchange.query.isascii() else exchange.query.encode().decode("latin-1")
    environ["HTTP_HOST"] = exchange.authority
    environ["SERVER_NAME"], environ["SERVER_PORT"] = exchange.server()
    environ["wsgi.url_scheme"] = exchange.scheme
    environ["wsgi.errors"] = sys.stderr
    environ["wsgi.input"] = _Input(exchange)
    return environ


class _Response:
    """Holds the head back until the first bytes of the body, because the application may still replace it."""

    __slots__ = ("exchange", "head", "is_disconnected")

    def __init__(self, exchange: Exchange) -> None:
        self.exchange = exchange
        self.head: tuple[int, Headers] | None = None
        self.is_disconnected = False

    def start(self, status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], None]:
        if exc_info and self.exchange.writer is not None:
            raise exc_info[1].with_traceback(exc_info[2])
        self.head = int(status[:3]), [(name, value.encode("latin-1")) for name, value in headers]
        return self.write

    def write(self, data: bytes) -> None:
        if type(data) is not bytes:
            if isinstance(data, (str, int)):
                raise TypeError(f"a WSGI response consists of bytes, not {type(data).__name__}")
            data = bytes(data)
        if self.head is None:
            raise RuntimeError("the application did not call start_response")
        writer = self.exchange.writer or self.exchange.start(*self.head)
        if data and self.exchange.has_body:
            try:
                writer.write(data)
            except BrokenPipeError:
                self.is_disconnected = True


def serve(app: Callable[..., Any], exchange: Exchange, base: str) -> None:
    response = _Response(exchange)
    pieces = app(environment(exchange, base), response.start)
    try:
        for piece in pieces:
            if piece:
                response.write(piece)
                if response.is_disconnected:
                    return
                if not exchange.has_body:
                    break
        if exchange.writer is None:
            response.write(b"")
        exchange.finish()
    finally:
        if hasattr(pieces, "close"):
            pieces.close()
