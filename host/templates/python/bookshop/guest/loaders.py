"""Imports from compressed bytecode. A component has at most 64 MiB, and bytecode would take a third of that."""

import sys
import zlib
from importlib.machinery import FileFinder, SourceFileLoader, SourcelessFileLoader


def _expand(path: str, data: bytes) -> bytes:
    # Bytecode is compressed only in the finished component. A zlib stream starts with `x`, and the magic number of bytecode does not.
    return zlib.decompress(data) if path.endswith(".pyc") and data.startswith(b"x") else data


class SourceLoader(SourceFileLoader):
    def get_data(self, path: str) -> bytes:
        return _expand(path, super().get_data(path))


class BytecodeLoader(SourcelessFileLoader):
    def get_data(self, path: str) -> bytes:
        return _expand(path, super().get_data(path))


def install() -> None:
    sys.path_hooks[-1] = FileFinder.path_hook((SourceLoader, [".py"]), (BytecodeLoader, [".pyc"]))
    sys.path_importer_cache.clear()
