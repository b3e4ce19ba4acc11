"""Replaces the connection pools of httpx's default transports with `wasi:http` calls."""

from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager, suppress
from typing import Any

import httpx

from . import loop
from .outgoing import Call, ConnectTimeout
from .streams import block


def install() -> None:
    """Patches the classes in place, because clients and users' subclasses refer to them."""
    for transport, methods in ((httpx.HTTPTransport, _Transport), (httpx.AsyncHTTPTransport, _AsyncTransport)):
        for name, method in vars(methods).items():
            if callable(method) and not name.startswith("__annotate"):
                setattr(transport, name, method)


@contextmanager
def _errors(failure: type[httpx.TransportError], call: Call | None = None) -> Iterator[None]:
    """Raises httpx's own exceptions, and closes the call on any failure."""
    try:
        yield
    except BaseException as error:
        if call is not None:
            call.close()
        if not isinstance(error, OSError):
            raise
        timeout = httpx.ConnectTimeout if isinstance(error, ConnectTimeout) else httpx.ReadTimeout
        raise (timeout if isinstance(error, TimeoutError) else failure)(str(error) or "timed out") from error


def _start(request: httpx.Request) -> tuple[Call, dict[str, float | None]]:
    url, seconds = request.url, request.extensions.get("timeout", {})
    if url.scheme not in ("http", "https"):
        raise httpx.UnsupportedProtocol(f"the URL must start with http:// or https://: {url}")
    headers = [(name.decode("latin-1"), value) for name, value in request.headers.raw]
    port = url.port or (443 if url.scheme == "https" else 80)
    with _errors(httpx.ConnectError):
        return Call(request.method, url.scheme, url.raw_host.decode(), port, url.raw_path.decode(), headers, seconds.get("connect")), seconds


def _configure(self: Any, *args: Any, **options: Any) -> None:
    if unsupported := [name for name in ("cert", "proxy", "uds") if options.get(name)]:
        raise ValueError(f"httpx cannot use `{unsupported[0]}` here, because the host makes the connections")


class _Body(httpx.SyncByteStream, httpx.AsyncByteStream):
    def __init__(self, call: Call, seconds: float | None) -> None:
        self._call = call
        self._seconds = seconds

    def __iter__(self) -> Iterator[bytes]:
        with _errors(httpx.ReadError):
            while piece := self._call.reader.read(seconds=self._seconds):
                yield piece

    async def __aiter__(self) -> AsyncIterator[bytes]:
        with _errors(httpx.ReadError):
            while piece := await loop.read(self._call.reader, self._seconds):
                yield piece

    def close(self) -> None:
        self._call.close()

    async def aclose(self) -> None:
        self._call.close()


class _Transport:
    __init__ = _configure
    __enter__ = httpx.BaseTransport.__enter__
    __exit__ = httpx.BaseTransport.__exit__
    close = httpx.BaseTransport.close

    def handle_request(self, request: Any) -> httpx.Response:
        call, seconds = _start(request)
        with _errors(httpx.ConnectError, call):
            # If the request has failed or the server has answered early, `response` reports it.
            with suppress(BrokenPipeError):
                for piece in request.stream:
                    call.writer.write(bytes(piece), seconds.get("write"))
            call.writer.finish()
            while (response := call.response()) is None:
                block(call.ready, seconds.get("read"))
        return httpx.Response(response[0], headers=[(k.encode(), v) for k, v in response[1]], stream=_Body(call, seconds.get("read")))


class _AsyncTransport:
    __init__ = _configure
    __aenter__ = httpx.AsyncBaseTransport.__aenter__
    __aexit__ = httpx.AsyncBaseTransport.__aexit__
    aclose = httpx.AsyncBaseTransport.aclose

    async def handle_async_request(self, request: Any) -> httpx.Response:
        call, seconds = _start(request)
        with _errors(httpx.ConnectError, call):
            with suppress(BrokenPipeError):
                async for piece in request.stream:
                    await loop.write(call.writer, bytes(piece), seconds.get("write"))
            call.writer.finish()
            while (response := call.response()) is None:
                await loop.wait(call.ready, seconds.get("read"))
        return httpx.Response(response[0], headers=[(k.encode(), v) for k, v in response[1]], stream=_Body(call, seconds.get("read")))
