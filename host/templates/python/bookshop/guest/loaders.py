"""Reads compressed bytecode and sources. A component has at most 64 MiB, and these files would take a third of that."""

import io
import sys
import tokenize
import zlib
from importlib.machinery import FileFinder, SourceFileLoader, SourcelessFileLoader
from typing import Any


def _expand(path: str, data: bytes) -> bytes:
    # No valid source starts with a zero byte.
    if path.endswith(".py") and data.startswith(b"\0"):
        return zlib.decompress(data[1:])
    # Bytecode is compressed only in the finished component. A zlib stream starts with `x`, and the magic number of bytecode does not.
    return zlib.decompress(data) if path.endswith(".pyc") and data.startswith(b"x") else data


class SourceLoader(SourceFileLoader):
    def get_data(self, path: str) -> bytes:
        return _expand(path, super().get_data(path))


class BytecodeLoader(SourcelessFileLoader):
    def get_data(self, path: str) -> bytes:
        return _expand(path, super().get_data(path))


def _open_source(filename: Any) -> io.TextIOWrapper:
    """Replaces `tokenize.open`, through which tracebacks and `inspect` read sources."""
    with open(filename, "rb") as file:
        source = _expand(str(filename), file.read())
    encoding, _ = tokenize.detect_encoding(io.BytesIO(source).readline)
    return io.TextIOWrapper(io.BytesIO(source), encoding)


def install() -> None:
    tokenize.open = _open_source
    sys.path_hooks[-1] = FileFinder.path_hook((SourceLoader, [".py"]), (BytecodeLoader, [".pyc"]))
    sys.path_importer_cache.clear()
