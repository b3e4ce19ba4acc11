"""The module that componentize-py imports before it takes the snapshot. It then asks for one class per exported interface."""

import importlib
import pkgutil
import sys

from . import tls

# The standard library decides at import time whether it has TLS, so this precedes all other imports.
sys.modules["ssl"] = tls

# The bindings' source exists only during the build.
_bindings = importlib.import_module("wit_world.imports")
for _module in pkgutil.iter_modules(_bindings.__path__):
    importlib.import_module(f"wit_world.imports.{_module.name}")

_exports = importlib.import_module("bookshop.guest.snapshot").prepare()


def __getattr__(name: str) -> object:
    if name not in _exports:
        raise AttributeError(name)
    return lambda: _exports[name]
