"""A stand-in for the socket of `http.client`, which turns the bytes of one request into a `wasi:http` call.

`urllib`, urllib3 and requests build on `http.client`, so they keep their own redirects, cookies, retries and decompression.
"""

import http.client
import io
from contextlib import suppress
from typing import Any

from .outgoing import Call
from .streams import HOST_HEADERS, PIECE_BYTES, RawInput, block


def connect(connection: Any) -> None:
    """Replaces the `connect` method of HTTP and HTTPS connections."""
    if connection._tunnel_host:
        raise OSError("a service cannot choose a proxy; set HTTPS_PROXY in the host's environment instead")
    connection.sock = Socket("https" if connection.default_port == 443 else "http", connection.host, connection.port)
    connection.sock.settimeout(connection.timeout)
    # urllib3 warns unless this is set. The host verifies every certificate.
    connection.is_verified = True


class Socket:
    def __init__(self, scheme: str, host: str, port: int) -> None:
        self._server = scheme, host, port
        self._seconds: float | None = None
        self._call: Call | None = None
        self._pending = b""
        self._is_chunked = False

    def settimeout(self, seconds: object) -> None:
        # The default timeout is a sentinel object.
        self._seconds = seconds if isinstance(seconds, (int, float)) else None

    def sendall(self, data: bytes) -> None:
        self._pending += bytes(data)
        if self._call is None:
            head, end, rest = self._pending.partition(b"\r\n\r\n")
            if not end:
                return
            self._call, self._pending = self._start(head), rest
        if body := self._take_body():
            # If the request has failed or the server has answered early, `makefile` reports it.
            with suppress(BrokenPipeError):
                self._call.writer.write(body, self._seconds)

    def _start(self, head: bytes) -> Call:
        first, *lines = head.split(b"\r\n")
        method, target, _ = first.decode("latin-1").split(" ")
        headers = [(name.decode("latin-1").lower(), value.strip()) for name, _, value in (line.partition(b":") for line in lines)]
        self._is_chunked = any(name == "transfer-encoding" for name, _ in headers)
        return Call(method, *self._server, target, headers, self._seconds)

    def _take_body(self) -> bytes:
        """Removes the pending bytes of the body, without the framing of chunks, which the host adds again."""
        if not self._is_chunked:
            body, self._pending = self._pending, b""
            return body
        body = b""
        while True:
            line, end, rest = self._pending.partition(b"\r\n")
            if not end or len(rest) < (size := int(line.partition(b";")[0], 16)) + 2:
                return body
            body, self._pending = body + rest[:size], rest[size + 2 :]

    def makefile(self, mode: str) -> io.BufferedReader:
        call, self._call = self._call, None
        if call is None:
            raise ConnectionError("no request was sent")
        try:
            call.writer.finish()
            while (response := call.response()) is None:
                block(call.ready, self._seconds)
        except BaseException:
            call.close()
            raise
        status, headers = response
        lines = [f"HTTP/1.1 {status} {http.client.responses.get(status, '')}".encode()]
        lines += [name.encode() + b": " + value for name, value in headers if name not in HOST_HEADERS]
        # The host pools the real connections. This header makes the client use a new `Socket` for each request.
        return io.BufferedReader(_Response(b"\r\n".join([*lines, b"connection: close", b"", b""]), call, self._seconds), PIECE_BYTES)

    def close(self) -> None:
        if self._call is not None:
            self._call.close()


class _Response(RawInput):
    def __init__(self, head: bytes, call: Call, seconds: float | None) -> None:
        start = io.BytesIO(head)
        super().__init__(lambda size: start.read(size) or call.reader.read(size, seconds))
        self._call = call

    def close(self) -> None:
        self._call.close()
        super().close()
