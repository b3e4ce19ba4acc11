"""One outgoing request over `wasi:http`. The host connects, checks the grant and verifies the certificate."""

import weakref
from typing import Any

from componentize_py_types import Err
from wit_world.imports import wasi_http_outgoing, wasi_poll
from wit_world.imports import wasi_http_types as types

from .exchange import METHODS
from .streams import Headers, Reader, Writer, drop, fields

CASES = {name: case for case, name in METHODS.items()}


class ConnectTimeout(TimeoutError):
    """The connection was not established in time."""


class Call:
    """Write the body to `writer` and finish it. Then call `response` until it has a result, and read `reader`."""

    reader: Reader

    def __init__(self, method: str, scheme: str, host: str, port: int, target: str, headers: Headers, connect_seconds: float | None) -> None:
        host = f"[{host}]" if ":" in host else host
        self._server = f"{host}:{port}"
        # Without a length, the host would send an empty body in chunks, which some servers reject.
        if method not in ("GET", "HEAD") and not any(name.lower() in ("content-length", "transfer-encoding") for name, _ in headers):
            headers = [*headers, ("content-length", b"0")]
        request = types.OutgoingRequest(fields(headers))
        try:
            request.set_method(CASES[method]() if method in CASES else types.Method_Other(method))
            request.set_scheme(types.Scheme_Https() if scheme == "https" else types.Scheme_Http())
            request.set_authority(host if port == (443 if scheme == "https" else 80) else self._server)
            request.set_path_with_query(target)
        except Err:
            raise ValueError(f"invalid request: {method} {scheme}://{self._server}{target}") from None
        options = types.RequestOptions()
        if connect_seconds is not None:
            options.set_connect_timeout(int(connect_seconds * 1e9))
        self.writer = Writer(request.body())
        # The finalizer holds the resources, so that they are released in order even if the caller abandons the response.
        self._held: list[Any] = [self.writer]
        self.close = weakref.finalize(self, _release, self._held)
        try:
            self._future = wasi_http_outgoing.handle(request, options)
        except Err as error:
            raise self._failure(error.value) from None
        self.ready: wasi_poll.Pollable = self._future.subscribe()
        self._held += [self._future, self.ready]

    def response(self) -> tuple[int, Headers] | None:
        """Returns the status and the headers, or `None` if they have not arrived."""
        if not self.close.alive:
            raise ConnectionAbortedError("the request is closed")
        outcome: Any = self._future.get()
        if outcome is None:
            return None
        if isinstance(outcome.value, Err):
            raise self._failure(outcome.value.value)
        response = outcome.value.value
        with response.headers() as headers:
            entries = headers.entries()
        self.reader = Reader(response.consume())
        self._held += [response, self.reader]
        return response.status(), entries

    def _failure(self, code: Any) -> OSError:
        name = type(code).__name__.removeprefix("ErrorCode_")
        if name == "HttpRequestDenied":
            return ConnectionError(f'{self._server} is not granted; add grants = ["http:{self._server}"] to the service\'s section')
        kinds: dict[str, type[OSError]] = {"ConnectionRefused": ConnectionRefusedError, "ConnectionTimeout": ConnectTimeout}
        kind = kinds.get(name, TimeoutError if name.endswith("Timeout") else ConnectionError)
        detail = getattr(code, "value", None)
        return kind(f"the request to {self._server} failed: {name}" + (f" ({detail})" if detail else ""))


def _release(held: list[Any]) -> None:
    for it in reversed(held):
        if isinstance(it, (Reader, Writer)):
            it.close()
        else:
            drop(it)
