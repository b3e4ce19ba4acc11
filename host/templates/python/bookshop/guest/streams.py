"""HTTP bodies as non-blocking streams. A caller that gets no progress waits for `ready()`, by `block` or in the event loop."""

import io
from collections.abc import Callable
from typing import Any

from componentize_py_types import Err
from wit_world.imports import wasi_clock, wasi_http_types, wasi_poll, wasi_streams

PIECE_BYTES = 64 * 1024
# The host manages these headers, and rejects a message that has one.
HOST_HEADERS = {"connection", "host", "http2-settings", "keep-alive", "te", "transfer-encoding", "upgrade"}
HOST_HEADERS |= {"proxy-authenticate", "proxy-authorization", "proxy-connection"}

Headers = list[tuple[str, bytes]]


def drop(*resources: Any) -> None:
    """Releases resources in order. The host traps if a parent goes before its child, so the order cannot be left to the collector."""
    for resource in resources:
        if resource is not None and is_open(resource):
            resource.__exit__(None, None, None)


def is_open(resource: Any) -> bool:
    return getattr(resource, "handle", None) is not None


def block(pollable: wasi_poll.Pollable, seconds: float | None = None) -> None:
    """Waits until `pollable` is ready. Raises `TimeoutError` after `seconds`."""
    if seconds is None:
        pollable.block()
        return
    with wasi_clock.subscribe_duration(int(seconds * 1e9)) as timer:
        if 0 not in wasi_poll.poll([pollable, timer]):
            raise TimeoutError("timed out")


def fields(headers: Headers) -> wasi_http_types.Fields:
    try:
        return wasi_http_types.Fields.from_list([it for it in headers if it[0].lower() not in HOST_HEADERS])
    except Err:
        raise ValueError(f"one of these headers has an invalid name or value: {[name for name, _ in headers]}") from None


class _Body:
    __slots__ = ("body", "pollable", "stream")

    def __init__(self, body: Any, stream: Any) -> None:
        self.body = body
        self.stream = stream
        self.pollable: Any = None

    def ready(self) -> wasi_poll.Pollable:
        if self.pollable is None:
            self.pollable = self.stream.subscribe()
        return self.pollable

    def close(self) -> None:
        """Releases the body. The peer sees an unfinished outgoing body as aborted."""
        if self.stream is not None:
            drop(self.pollable, self.stream, self.body)
            self.stream = None


class Reader(_Body):
    """An incoming body."""

    __slots__ = ()

    def __init__(self, body: wasi_http_types.IncomingBody) -> None:
        super().__init__(body, body.stream())

    def take(self, size: int = PIECE_BYTES) -> bytes | None:
        """Returns the bytes that have arrived, `None` if there are none yet, or `b""` at the end."""
        if self.stream is None:
            return b""
        try:
            return self.stream.read(size) or None
        except Err as error:
            if isinstance(error.value, wasi_streams.StreamError_Closed):
                return b""
            raise ConnectionResetError(f"the body is incomplete: {error.value.value.to_debug_string()}") from None

    def read(self, size: int = PIECE_BYTES, seconds: float | None = None) -> bytes:
        while (piece := self.take(size)) is None:
            block(self.ready(), seconds)
        return piece


class Writer(_Body):
    """An outgoing body."""

    __slots__ = ()

    def __init__(self, body: wasi_http_types.OutgoingBody) -> None:
        super().__init__(body, body.write())

    def offer(self, data: bytes) -> bytes:
        """Writes what the host has room for, and returns the rest."""
        if self.stream is None:
            raise BrokenPipeError("the body has ended")
        try:
            room = self.stream.check_write()
            if room:
                self.stream.write(data[:room])
        except Err as error:
            if isinstance(error.value, wasi_streams.StreamError_Closed):
                raise BrokenPipeError("the peer has closed the connection") from None
            raise OSError(f"cannot send the body: {error.value.value.to_debug_string()}") from None
        return data[room:]

    def write(self, data: bytes, seconds: float | None = None) -> None:
        while data := self.offer(data):
            block(self.ready(), seconds)

    def finish(self) -> bool:
        """Ends the body. Returns false if its length differs from `Content-Length`."""
        if self.stream is None:
            return True
        drop(self.pollable, self.stream)
        self.stream = None
        try:
            wasi_http_types.OutgoingBody.finish(self.body, None)
        except Err:
            return False
        return True


class RawInput(io.RawIOBase):
    """Presents a function that returns up to `size` bytes as a file."""

    def __init__(self, read: Callable[[int], bytes]) -> None:
        self._read = read

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        piece = self._read(len(buffer)) if len(buffer) else b""
        buffer[: len(piece)] = piece
        return len(piece)

    def readall(self) -> bytes:
        return b"".join(iter(lambda: self._read(PIECE_BYTES), b""))
