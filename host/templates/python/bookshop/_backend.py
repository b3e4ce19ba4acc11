"""Selects what the library calls: the host inside WebAssembly, and the fakes elsewhere."""

import sys

if sys.platform == "wasi":
    from .guest import host as backend
else:
    from . import _memory as backend

__all__ = ["backend"]
