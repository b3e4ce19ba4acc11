"""Notices when the user's modules, while they are imported, use something that only exists at run time.

Such modules cannot be part of the snapshot, because it would keep the values from the build.
"""

import os
import random
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType
from typing import Any

from .._backend import backend
from .contract import BuildError

# Every Flask application reads this variable, which only matters to Flask's development server.
IGNORED_VARIABLES = ("FLASK_DEBUG",)


class RunTimeOnly(BaseException):
    """Stops an import that needs the host. It is not an `Exception`, so that the user's handlers let it pass."""


def _culprit(root: Path) -> str | None:
    """Returns the user's file and line that led here, or `None` if a package is initialising itself."""
    frame: FrameType | None = sys._getframe()
    while frame is not None:
        if frame.f_code.co_filename.startswith(f"{root}/"):
            return f"{Path(frame.f_code.co_filename).relative_to(root)}:{frame.f_lineno}"
        if frame.f_code.co_name == "<module>":
            return None
        frame = frame.f_back
    return None


@contextmanager
def armed(root: Path, host_calls: list[tuple[object, str]]) -> Iterator[list[str]]:
    """Yields a list that receives a description of each use. `host_calls` names the functions that reach the host."""
    touches: list[str] = []
    originals: list[tuple[object, str, Any]] = []

    def wire(owner: object, name: str, what: str, stand_in: Callable[..., Any] | None = None) -> None:
        original = getattr(owner, name)

        def wrapper(*args: Any, **kwargs: Any) -> Any:
            # A module may keep a reference to the wrapper.
            if not originals:
                return original(*args, **kwargs)
            if not (name == "__getitem__" and args[1] in IGNORED_VARIABLES) and (place := _culprit(root)):
                touches.append(f"{place} {what}")
            return (stand_in or original)(*args, **kwargs)

        originals.append((owner, name, original))
        setattr(owner, name, wrapper)

    def refuse(*args: Any, **kwargs: Any) -> None:
        # urllib3 opens a socket to test for IPv6. The C library would keep that network handle, which traps after the snapshot.
        raise RunTimeOnly if _culprit(root) else OSError("the host is not available during the build")

    wire(type(os.environ), "__getitem__", "reads os.environ")
    wire(type(os.environ), "__iter__", "reads os.environ")
    wire(type(os.environ), "__setitem__", "changes os.environ")
    wire(os, "urandom", "draws a random number")
    wire(random, "_urandom", "draws a random number")
    wire(backend, "config_get", "reads config", lambda key: None)
    for owner, name in [(socket.socket, "__init__"), (socket, "getaddrinfo"), *host_calls]:
        wire(owner, name, "uses the network or the host", refuse)
    try:
        yield touches
    finally:
        while originals:
            setattr(*originals.pop())


@contextmanager
def tolerating(touches: list[str]) -> Iterator[None]:
    """Suppresses the errors that a missing run-time value can explain."""
    try:
        yield
    except (BuildError, ImportError, NameError, SyntaxError):
        raise
    except (Exception, RunTimeOnly, SystemExit) as error:
        # `/tmp` and the directory of `files` exist only at run time.
        if isinstance(error, FileNotFoundError) and str(error.filename).startswith("/") and not str(error.filename).startswith("/0/"):
            touches.append(f"the service opens {error.filename}")
        if not touches or "can't start new thread" in str(error):
            raise
