"""Arranges the heap so that a request writes to few pages of the snapshot. A fresh instance must copy each page that it writes to."""

import gc
import sys
from array import array
from collections.abc import Iterator
from itertools import batched
from pathlib import Path
from types import CodeType

# The size of the allocator's smallest block, which holds an `object`.
BLOCK_BYTES = 16
PAGE_BYTES = 4096
SPARE_BYTES = 512 << 10

_kept: list[object] = []


def settle(addresses: Path) -> None:
    """Writes the address of each object to a file, so that `builder/immortal.py` can stop its reference counting."""
    gc.collect()
    # Each listed object must survive until the snapshot, or its address could come to mean something else.
    _kept.extend(gc.get_objects())
    _kept.extend([inner for outer in _kept if outer is not _kept for inner in _untracked(outer)])
    with addresses.open("wb") as file:
        for batch in batched(_kept, 1024):
            array("I", map(id, batch)).tofile(file)
    gc.collect()
    # A collection writes to every object that it visits.
    gc.freeze()
    _fill_holes()
    # The allocator keeps freed memory, so a typical request does not have to ask the host for more.
    bytes(SPARE_BYTES)


def _untracked(outer: object) -> Iterator[object]:
    """Yields the objects within `outer` that the collector does not list: strings, numbers, code and tuples of those."""
    inside = gc.get_referents(outer)
    if type(outer) is dict:
        inside += outer
    elif type(outer) is CodeType:
        inside += (outer.co_consts, outer.co_names)
    for inner in inside:
        if not gc.is_tracked(inner) and not sys._is_immortal(inner):
            yield inner
            yield from _untracked(inner)


def _fill_holes() -> None:
    """Occupies the small free blocks that are scattered over the heap, so that a request's objects share a few pages."""
    blocks: list[object] = []
    previous = adjacent = 0
    # The allocator splits the smallest hole first, so a page of adjacent blocks shows that no smaller hole is left.
    while adjacent < PAGE_BYTES // BLOCK_BYTES:
        blocks.append(object())
        adjacent = adjacent + 1 if id(blocks[-1]) - previous == BLOCK_BYTES else 0
        previous = id(blocks[-1])
    _kept.append(blocks)
