"""Selects the files that a component embeds, and encodes them as custom sections."""

import os
import shutil
import zlib
from collections.abc import Iterator
from pathlib import Path

from . import wasm
from .environment import Failure

# The host rejects a larger component.
COMPONENT_BYTES_MAX = 64 << 20
# Larger sources of packages are compressed. Smaller ones stay readable, because a package may copy one as a template.
PLAIN_SOURCE_BYTES_MAX = 16 << 10
SKIPPED_ANYWHERE = {"__pycache__", "node_modules"}
SKIPPED_AT_TOP = {"bookshop", "target", "wit"}


def sources(directory: Path = Path(), parents: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Yields the service's own files. Hidden files, which often hold secrets, and links that leave the service are left out."""
    root = Path.cwd().resolve()
    for path in sorted(directory.iterdir()):
        target = path.resolve()
        if not target.is_relative_to(root) or any(part.startswith(".") for part in (path.name, *target.relative_to(root).parts)):
            continue
        if path.is_file() and path.suffix != ".wasm":
            yield path
        elif path.is_dir() and not _is_tool(path) and target not in (root, *parents):
            yield from sources(path, (*parents, target))


def _is_tool(path: Path) -> bool:
    return path.name in SKIPPED_ANYWHERE or str(path) in SKIPPED_AT_TOP or (path / "pyvenv.cfg").exists()


def stage(paths: list[Path], target: Path, keeps_bytecode: bool = False) -> None:
    """Makes `target` a copy of `paths`."""
    bytecode = {it: it.read_bytes() for it in target.rglob("__pycache__/*.pyc")} if keeps_bytecode else {}
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    for path in paths:
        (target / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, target / path)
    for path, content in bytecode.items():
        if (path.parent.parent / f"{path.name.partition('.')[0]}.py").exists():
            path.parent.mkdir(exist_ok=True)
            path.write_bytes(content)


def sections(directory: Path, mount: str, compresses_sources: bool = False) -> bytes:
    """Encodes each file below `directory` as a section that the host shows below `mount`."""
    parts: list[tuple[int, bytes]] = []
    for path in sorted(directory.rglob("*")):
        if path.is_file() and path.suffix not in (".pyi", ".pyx", ".pxd"):
            try:
                name = f"bookshop:file:{mount}/{path.relative_to(directory).as_posix()}".encode()
            except UnicodeEncodeError:
                raise Failure(f"the name of {os.fsencode(path.relative_to(directory))!r} is not UTF-8; rename the file") from None
            content = path.read_bytes()
            if path.suffix == ".pyc":
                # `guest/loaders.py` expands it.
                content = zlib.compress(content, 3)
            elif compresses_sources and path.suffix == ".py" and len(content) > PLAIN_SOURCE_BYTES_MAX:
                content = b"\0" + zlib.compress(content, 3)
            parts.append((wasm.CUSTOM, wasm.sized(name) + content))
    return wasm.sections(parts)


def write_atomically(path: Path, *parts: bytes) -> None:
    if (size := sum(map(len, parts))) > COMPONENT_BYTES_MAX:
        advice = "remove packages from requirements.txt, or move large files to a directory that the `files` key names"
        raise Failure(f"the component would have {size >> 20} MiB, and the limit is {COMPONENT_BYTES_MAX >> 20} MiB; {advice}")
    partial = path.with_name(f".{path.name}.partial")
    with partial.open("wb") as file:
        file.writelines(parts)
    partial.replace(path)
