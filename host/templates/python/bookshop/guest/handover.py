"""Adjusts what the runtime of componentize-py looks up between the import of `entry.py` and the snapshot."""

import os
import random
import sys
import weakref
from collections.abc import Callable
from types import ModuleType, SimpleNamespace

from wit_world.imports import wasi_http_types

from . import resources

SEED_BYTES = 32


def install() -> None:
    """Gives the constructors in the bindings the same finalizers as the runtime."""
    vars(wasi_http_types)["weakref"] = SimpleNamespace(finalize=resources.finalize)


def finish_with(last_step: Callable[[], None]) -> None:
    """Runs `last_step` once the runtime has read the description of the world and freed it."""

    def seed() -> object:
        last_step()
        return _seed

    _intercept(weakref, "finalize", lambda: resources.finalize)
    _intercept(random, "seed", seed)


def _seed() -> None:
    """Runs before the first call of each instance. By default, `random` would fetch 2,496 bytes from the host."""
    random.seed(int.from_bytes(os.urandom(SEED_BYTES)))


def _intercept(module: ModuleType, name: str, substitute: Callable[[], object]) -> None:
    """Answers the next import of `module` and lookup of `name` with the result of `substitute`."""

    def lookup(wanted: str) -> object:
        if wanted != name:
            return getattr(module, wanted)
        sys.modules[module.__name__] = module
        return substitute()

    sys.modules[module.__name__] = stand_in = ModuleType(module.__name__)
    vars(stand_in)["__getattr__"] = lookup
