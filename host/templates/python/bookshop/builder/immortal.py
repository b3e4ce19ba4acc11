"""Makes the objects of the snapshot immortal (PEP 683), for which Python has no function.

Using an object changes its reference count, so a fresh instance would copy most pages that it only reads.
"""

from array import array
from bisect import bisect_left

from . import wasm

DATA = 11
# A 32-bit Python does not count references once the first word of an object reaches 1 << 30. It starts immortals at 5 << 28.
HIGH_BYTE_OFFSET, HIGH_BYTE = 3, 0x50


def mark(component: bytes, addresses: bytes) -> bytes:
    """`addresses` is the file that `guest/heap.py` wrote."""
    targets = sorted({address + HIGH_BYTE_OFFSET for address in array("I", addresses)})
    return wasm.map_modules(component, lambda sections: [(kind, _mark(it, targets) if kind == DATA else it) for kind, it in sections])


def _mark(section: bytes, targets: list[int]) -> bytes:
    marked = bytearray(section)
    count, offset = wasm.read_number(section, 0)
    for _ in range(count):
        # The snapshot's segments all start with "active, at i32.const". Any other section belongs to another module.
        if section[offset : offset + 2] != b"\x00\x41":
            return section
        address, offset = wasm.read_number(section, offset + 2)
        size, offset = wasm.read_number(section, offset + 1)
        for target in targets[bisect_left(targets, address) : bisect_left(targets, address + size)]:
            marked[offset + target - address] = HIGH_BYTE
        offset += size
    return bytes(marked)
