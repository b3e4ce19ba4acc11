"""An asyncio event loop that waits for WASI pollables and timers. The standard loop needs a socket pair, which WASI lacks."""

import asyncio
from typing import Any

from wit_world.imports import wasi_clock, wasi_poll

from .streams import PIECE_BYTES, Reader, Writer, drop, is_open


class Loop(asyncio.BaseEventLoop):
    def __init__(self) -> None:
        super().__init__()
        self._selector = self
        self.waiting: dict[asyncio.Future[None], wasi_poll.Pollable] = {}

    def select(self, timeout: float | None) -> list[asyncio.Future[None]]:
        """Waits for up to `timeout` seconds, and returns the futures whose pollables are ready."""
        if not self.waiting and timeout == 0:
            return []
        if not self.waiting and timeout is None:
            raise RuntimeError("deadlock: every task waits for another task")
        # Another task may have closed a stream. Its waiter finds that out when it retries.
        if closed := [future for future, pollable in self.waiting.items() if not is_open(pollable)]:
            return closed
        if timeout == 0:
            return [future for future, pollable in self.waiting.items() if pollable.ready()]
        futures = list(self.waiting)
        timers = [] if timeout is None else [wasi_clock.subscribe_duration(int(timeout * 1e9))]
        ready = wasi_poll.poll([*self.waiting.values(), *timers])
        drop(*timers)
        return [futures[index] for index in ready if index < len(futures)]

    def _process_events(self, futures: list[asyncio.Future[None]]) -> None:
        for future in futures:
            del self.waiting[future]
            if not future.done():
                future.set_result(None)

    def _write_to_self(self) -> None:
        """Does nothing, because no other thread exists that could interrupt `select`."""

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        """Runs the function at once, because there are no threads."""
        future = self.create_future()
        try:
            future.set_result(func(*args))
        except Exception as error:  # noqa: BLE001 - the future raises it again
            future.set_exception(error)
        return future

    async def create_connection(self, *args: Any, **kwargs: Any) -> Any:
        raise OSError("asyncio has no sockets in WebAssembly; use httpx for HTTP")


async def wait(pollable: wasi_poll.Pollable, seconds: float | None = None) -> None:
    """Suspends the task until `pollable` is ready. Raises `TimeoutError` after `seconds`."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, Loop)
    future = loop.create_future()
    loop.waiting[future] = pollable
    try:
        await asyncio.wait_for(future, seconds)
    finally:
        loop.waiting.pop(future, None)


async def read(reader: Reader, seconds: float | None = None) -> bytes:
    while (piece := reader.take(PIECE_BYTES)) is None:
        await wait(reader.ready(), seconds)
    return piece


async def write(writer: Writer, data: bytes, seconds: float | None = None) -> None:
    while data := writer.offer(data):
        await wait(writer.ready(), seconds)
