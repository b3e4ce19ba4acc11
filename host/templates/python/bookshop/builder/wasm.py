"""Reads and writes the parts of the WebAssembly binary format that the build needs."""

from collections.abc import Callable, Iterable

HEADER_BYTES = 8
CUSTOM, CORE_MODULE = 0, 1

Sections = list[tuple[int, bytes]]


def number(value: int) -> bytes:
    """Encodes an unsigned LEB128 number."""
    encoded = bytearray()
    while value >= 0x80:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes([*encoded, value])


def read_number(data: bytes, offset: int) -> tuple[int, int]:
    """Returns the number at `offset`, and the offset after it."""
    value = shift = 0
    while True:
        value |= (data[offset] & 0x7F) << shift
        offset, shift = offset + 1, shift + 7
        if data[offset - 1] < 0x80:
            return value, offset


def read_bytes(data: bytes, offset: int) -> tuple[bytes, int]:
    """Returns the length-prefixed bytes at `offset`, and the offset after them."""
    size, offset = read_number(data, offset)
    return data[offset : offset + size], offset + size


def sized(content: bytes) -> bytes:
    return number(len(content)) + content


def read_sections(binary: bytes) -> Sections:
    """Returns the ID and the content of each section of a module or a component."""
    sections, offset = [], HEADER_BYTES
    while offset < len(binary):
        kind = binary[offset]
        content, offset = read_bytes(binary, offset + 1)
        sections.append((kind, content))
    return sections


def sections(contents: Iterable[tuple[int, bytes]]) -> bytes:
    return b"".join(part for kind, content in contents for part in (bytes([kind]), number(len(content)), content))


def map_modules(component: bytes, change: Callable[[Sections], Sections]) -> bytes:
    """Replaces the sections of each core module of a component."""

    def changed(module: bytes) -> bytes:
        return module[:HEADER_BYTES] + sections(change(read_sections(module)))

    return component[:HEADER_BYTES] + sections((kind, changed(it) if kind == CORE_MODULE else it) for kind, it in read_sections(component))
