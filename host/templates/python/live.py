"""Patches an edited `service.py` into a built component, ten times faster than a full build.

Inside the component, `service()` returns the current `service.py`. On the command line,
`python live.py hello.wasm` applies the patch. It fails if anything else has changed, and the
component then needs a full build.
"""

import sys

# The component reserves space for the source between these markers, and lists its module names
# before the first.
START, END = b"\n# edited service.py:\n", b"\n# end of service.py\n"
ROOM_BYTES = 1 << 18

if __name__ != "__main__":
    import service as built

    MODULES = "\n".join(["", *sorted(sys.modules), ""]).encode()
    ROOM = b"".join([MODULES, START, b"\n" * ROOM_BYTES, END])
    is_read = False


def service():
    """Returns the module `service`, including edits made since the component was built."""
    global is_read
    if not is_read:
        is_read = True
        source = ROOM[len(MODULES) + len(START) : -len(END)].strip()
        if source:
            exec(compile(source, "service.py", "exec"), vars(built))
    return built


def put_into(component: str) -> bool:
    """Patches the component. Returns whether it now contains the current `service.py`."""
    import ast
    import runpy
    from importlib.util import find_spec
    from pathlib import Path

    wasm, edited = Path(component), Path("service.py")
    others = [*Path().glob("*.py"), *Path("wit").rglob("*.wit"), Path("requirements.txt")]
    others = [it for it in others if it != edited and not it.name.startswith("test_")]
    if any(it.stat().st_mtime > wasm.stat().st_mtime for it in others):
        return False
    content = wasm.read_bytes()
    start = content.find(START)
    while start >= 0 and content[start + len(START) + ROOM_BYTES :][: len(END)] != END:
        start = content.find(START, start + 1)
    source = edited.read_bytes().strip()
    if start < 0 or len(source) > ROOM_BYTES:
        return False
    # The component contains only the modules that it was built with.
    modules = content[content.rfind(b"\0", 0, start) : start].partition(b"\n")[2].decode().split("\n")
    for node in ast.walk(ast.parse(source)):
        names = [it.name for it in node.names] if isinstance(node, ast.Import) else []
        if isinstance(node, ast.ImportFrom):
            if node.module is None:
                return False
            package = getattr(find_spec(node.module), "submodule_search_locations", None)
            parts = [f"{node.module}.{it.name}" for it in node.names if package]
            names = [node.module, *(it for it in parts if find_spec(it))]
        if not set(names) <= set(modules):
            return False
    runpy.run_path("service.py")
    place = slice(start + len(START), start + len(START) + ROOM_BYTES)
    changed = wasm.with_suffix(".new")
    changed.write_bytes(content[: place.start] + source.ljust(ROOM_BYTES, b"\n") + content[place.stop :])
    changed.replace(wasm)
    return True


if __name__ == "__main__":
    try:
        is_put = put_into(sys.argv[1])
    except Exception:  # The full build reports the error.
        is_put = False
    sys.exit(0 if is_put else 1)
