"""Serves requests with an ASGI 3 application, one at a time, on an event loop that lives as long as the instance."""

import asyncio
from collections.abc import Callable
from typing import Any
from urllib.parse import unquote

from . import loop
from .exchange import Exchange

Message = dict[str, Any]


class Server:
    def __init__(self, app: Callable[..., Any]) -> None:
        self.app = app
        self.loop = loop.Loop()
        self.state: dict[str, Any] = {}
        self.lifespan: asyncio.Task[None] | None = None

    def serve(self, exchange: Exchange, base: str) -> None:
        task = self.loop.create_task(self._serve(exchange, base))
        try:
            self.loop.run_until_complete(task)
        finally:
            task.cancel()

    async def _start(self) -> None:
        """Runs the lifespan's startup. The host discards instances without notice, so there is no shutdown."""
        started: asyncio.Future[Message] = self.loop.create_future()
        messages = [{"type": "lifespan.startup"}]

        async def receive() -> Message:
            return messages.pop() if messages else await self.loop.create_future()

        async def send(message: Message) -> None:
            if not started.done():
                started.set_result(message)

        async def run() -> None:
            try:
                await self.app({"type": "lifespan", "asgi": {"version": "3.0", "spec_version": "2.0"}, "state": self.state}, receive, send)
            except Exception:  # noqa: BLE001, S110 - by the specification, an application without a lifespan raises
                pass
            await send({"type": "lifespan.unsupported"})

        task = self.loop.create_task(run())
        outcome = await started
        if outcome["type"] == "lifespan.startup.failed":
            raise RuntimeError(f"the application's startup failed: {outcome.get('message', '')}")
        self.lifespan = task

    async def _serve(self, exchange: Exchange, base: str) -> None:
        if self.lifespan is None:
            await self._start()
        name, port = exchange.server()
        scope = {
            "type": "http",
            "asgi": {"version": "3.0", "spec_version": "2.4"},
            "http_version": "1.1",
            "method": exchange.method,
            "scheme": exchange.scheme,
            "path": unquote(exchange.path),
            "raw_path": exchange.path.encode(),
            "root_path": base,
            "query_string": exchange.query.encode(),
            "headers": [(b"host", exchange.authority.encode()), *((key.encode(), value) for key, value in exchange.headers if key != "host")],
            "client": None,
            "server": (name, int(port)),
            "state": self.state.copy(),
        }
        channel = _Channel(exchange)
        try:
            await self.app(scope, channel.receive, channel.send)
            if not channel.has_ended:
                raise RuntimeError("the application returned before it completed the response")
        except Exception:
            if not channel.is_disconnected:
                raise
        finally:
            channel.end()


class _Channel:
    """The `receive` and `send` of one request."""

    __slots__ = ("ended", "exchange", "has_ended", "is_disconnected", "is_read")

    def __init__(self, exchange: Exchange) -> None:
        self.exchange = exchange
        self.is_read = self.has_ended = self.is_disconnected = False
        self.ended: asyncio.Event | None = None

    def end(self) -> None:
        self.has_ended = True
        if self.ended is not None:
            self.ended.set()

    async def receive(self) -> Message:
        if not self.is_read and not self.has_ended:
            try:
                piece = await loop.read(self.exchange.reader())
                self.is_read = not piece
                return {"type": "http.request", "body": piece, "more_body": not self.is_read}
            except ConnectionResetError:
                self.is_disconnected = True
                self.end()
        if not self.has_ended:
            self.ended = self.ended or asyncio.Event()
            await self.ended.wait()
        return {"type": "http.disconnect"}

    async def send(self, message: Message) -> None:
        exchange, kind = self.exchange, message["type"]
        if kind == "http.response.start" and exchange.writer is None:
            exchange.start(int(message["status"]), [(name.decode("latin-1"), bytes(value)) for name, value in message.get("headers", ())])
        elif kind == "http.response.body" and exchange.writer is not None:
            body = message.get("body")
            try:
                if body and exchange.has_body:
                    await loop.write(exchange.writer, bytes(body))
            except BrokenPipeError:
                self.is_disconnected = True
                self.end()
                raise
            if not message.get("more_body"):
                exchange.finish()
                self.end()
        else:
            raise RuntimeError(f"unexpected ASGI message {kind}")
