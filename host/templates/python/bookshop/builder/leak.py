"""Repairs a memory leak in the runtime of componentize-py 0.25.1.

Its `wit_dylib_pop_list` copies each `bytes` value that goes to the host, and never frees the copy. An instance would run out
of memory after it has sent about 30 MB. The repair exports a wrapper that frees the copy when the host call ends.
"""

from . import wasm
from .environment import VENV

# A release that frees the copy itself must not get the wrapper, which would free it twice.
AFFECTED = "componentize_py-0.25.1.dist-info"
POP, FREE = b"wit_dylib_pop_list", b"wit_dylib_dealloc_bytes"
IMPORTS, FUNCTIONS, EXPORTS, CODE = 2, 3, 7, 10


def repair(component: bytes) -> bytes:
    if not any(VENV.glob(f"lib/python*/site-packages/{AFFECTED}")):
        return component
    return wasm.map_modules(component, _repair_module)


def _repair_module(sections: wasm.Sections) -> wasm.Sections:
    content = dict(sections)
    if wasm.sized(POP) not in content.get(EXPORTS, b"") or CODE not in content:
        return sections
    pop, start, end = _export(content[EXPORTS], POP)
    free = _export(content[EXPORTS], FREE)[0]
    imported, types = _imported_functions(content[IMPORTS]), _numbers(content[FUNCTIONS])
    content[EXPORTS] = content[EXPORTS][:start] + wasm.number(imported + len(types)) + content[EXPORTS][end:]
    content[FUNCTIONS] = _appended(content[FUNCTIONS], wasm.number(types[pop - imported]))
    content[CODE] = _appended(content[CODE], wasm.sized(_wrapper(pop, free)))
    return [(kind, old if kind == wasm.CUSTOM else content[kind]) for kind, old in sections]


def _wrapper(pop: int, free: int) -> bytes:
    """Returns the body of `(context, type, out) -> length`. `*out` is null unless the list is a copy of bytes."""
    return b"".join(
        [
            b"\x01\x02\x7f",  # two i32 locals: length (3) and copy (4)
            b"\x20\x00\x20\x01\x20\x02\x10" + wasm.number(pop) + b"\x21\x03",  # length = pop(context, type, out)
            b"\x20\x02\x28\x02\x00\x22\x04\x04\x40",  # if copy = *out
            b"\x20\x00\x20\x04\x20\x03\x41\x01\x41\x01\x10" + wasm.number(free),  # free(context, copy, length, align=1, defer=true)
            b"\x0b\x20\x03\x0b",  # return length
        ]
    )


def _export(section: bytes, name: bytes) -> tuple[int, int, int]:
    """Returns the index of an exported function, and the span of that index in the section."""
    entry = wasm.sized(name) + b"\0"
    start = section.index(entry) + len(entry)
    index, end = wasm.read_number(section, start)
    return index, start, end


def _imported_functions(section: bytes) -> int:
    count, offset = wasm.read_number(section, 0)
    functions = 0
    for _ in range(count):
        for _name in ("module", "field"):
            offset = wasm.read_bytes(section, offset)[1]
        kind, offset = section[offset], offset + 1
        functions += kind == 0
        # A function has a type index, and a global a type and a mutability. A memory has limits, which a table precedes with a type.
        offset += kind == 1
        numbers = {0: 1, 3: 2}.get(kind) or 2 + (section[offset] & 1)
        for _ in range(numbers):
            offset = wasm.read_number(section, offset)[1]
    return functions


def _numbers(vector: bytes) -> list[int]:
    count, offset = wasm.read_number(vector, 0)
    values = []
    for _ in range(count):
        value, offset = wasm.read_number(vector, offset)
        values.append(value)
    return values


def _appended(vector: bytes, entry: bytes) -> bytes:
    count, offset = wasm.read_number(vector, 0)
    return wasm.number(count + 1) + vector[offset:] + entry
