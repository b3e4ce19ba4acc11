"""Ends what must not outlive a call from the host, because a pooled instance keeps its variables for the next call."""

from typing import Protocol
from weakref import WeakSet


class Holder(Protocol):
    def _end_call(self) -> None: ...


#: The objects that hold something of the current call.
holders: WeakSet[Holder] = WeakSet()


def end() -> None:
    while holders:
        holders.pop()._end_call()
