"""One incoming request and its response, as the WSGI and ASGI servers see them."""

from typing import Any

from componentize_py_types import Ok
from wit_world.imports import wasi_http_types as types

from . import resources
from .streams import Headers, Reader, Writer, drop, fields

METHODS: dict[type, str] = {
    getattr(types, f"Method_{name}"): name.upper() for name in ("Get", "Head", "Post", "Put", "Delete", "Connect", "Options", "Trace", "Patch")
}


class Exchange:
    __slots__ = ("_outparam", "_reader", "_request", "authority", "has_body", "headers", "method", "path", "query", "scheme", "writer")

    def __init__(self, request: types.IncomingRequest, outparam: types.ResponseOutparam) -> None:
        self._request = request
        self._outparam = outparam
        self._reader: Reader | None = None
        method: Any = request.method()
        self.method: str = METHODS.get(type(method)) or method.value
        target: str = request.path_with_query() or "/"
        self.path, _, self.query = target.partition("?")
        self.scheme = "https" if type(request.scheme()) is types.Scheme_Https else "http"
        self.authority = request.authority() or "localhost"
        resources.is_manual = True
        headers = request.headers()
        resources.is_manual = False
        self.headers: Headers = headers.entries()
        headers.__exit__(None, None, None)
        #: The response body, from `start` on.
        self.writer: Writer | None = None
        #: Whether the response may have a body.
        self.has_body = self.method != "HEAD"

    def reader(self) -> Reader:
        """Returns the request body. Most requests never need it, so it is opened on demand."""
        if self._reader is None:
            self._reader = Reader(self._request.consume())
        return self._reader

    def read(self, size: int) -> bytes:
        return self.reader().read(size) if self._request is not None else b""

    def server(self) -> tuple[str, str]:
        """Returns the host name and the port that the client addressed."""
        name, _, port = self.authority.rpartition(":")
        return (name, port) if name and port.isdecimal() else (self.authority, "443" if self.scheme == "https" else "80")

    def start(self, status: int, headers: Headers) -> Writer:
        """Sends the head of the response."""
        if not 200 <= status <= 999:
            raise ValueError(f"{status} is not the status of a final response")
        resources.is_manual = True
        try:
            response = types.OutgoingResponse(fields(headers))
            self.writer = Writer(response.body())
        finally:
            resources.is_manual = False
        if status != 200:
            response.set_status_code(status)
            self.has_body &= status not in (204, 304)
        types.ResponseOutparam.set(self._outparam, Ok(response))
        return self.writer

    def finish(self) -> None:
        if self.writer is not None and not self.writer.finish() and self.has_body:
            raise ValueError("the length of the response body differs from its Content-Length")

    def respond(self, status: int, text: str) -> None:
        """Sends a complete plain-text response."""
        body = text.encode()
        writer = self.start(status, [("content-type", b"text/plain; charset=utf-8"), ("content-length", b"%d" % len(body))])
        if self.has_body and body:
            writer.write(body)
        self.finish()

    def close(self) -> None:
        if self.writer is not None:
            self.writer.close()
        if self._reader is not None:
            self._reader.close()
        drop(self._request)
        self._request = None  # type: ignore[assignment]
