"""Spares the adapter's own resources the finalizer that the bindings give to each resource.

A request uses seven resources, and their `weakref.finalize` objects would cost as much as all its calls to the host.
"""

import weakref
from collections.abc import Callable
from typing import Any

from wit_world.imports import wasi_http_types as types

# The host passes these to the adapter, and no other code can obtain one.
ARGUMENTS = (types.IncomingRequest, types.ResponseOutparam)

#: While this is true, the code that obtains a resource must drop it or give it to the host.
is_manual = False


class _Manual(tuple[Any, ...]):
    """Holds what `weakref.finalize.detach` returns. The bindings only unpack that."""

    __slots__ = ()
    detach = tuple.__iter__


def finalize(resource: object, drop: Callable[[int, int], None], kind: int, handle: int) -> object:
    """Takes the place of `weakref.finalize` in the bindings."""
    if is_manual or type(resource) in ARGUMENTS:
        return _Manual((None, drop, (kind, handle), None))
    return weakref.finalize(resource, drop, kind, handle)
