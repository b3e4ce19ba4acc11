"""What `service.py` must define, and how a failure to load it is reported."""

import inspect
import traceback
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any


class BuildError(Exception):
    """A problem whose message says all that the user needs."""


def application(service: ModuleType) -> tuple[str, Callable[..., Any]]:
    """Returns `wsgi`, `asgi` or `answer`, and the callable that follows that convention."""
    app = getattr(service, "app", None)
    if callable(app):
        return "asgi" if inspect.iscoroutinefunction(app) or inspect.iscoroutinefunction(type(app).__call__) else "wsgi", app
    if callable(getattr(service, "answer", None)):
        return "answer", service.answer
    raise BuildError("service.py has no application; assign a WSGI or ASGI application to `app`")


def explain(error: BaseException, root: Path) -> str:
    """Formats an exception without the frames of the build, and with the user's files relative to `root`."""
    if isinstance(error, BuildError):
        return str(error).replace(f"{root}/", "")
    frames = traceback.extract_tb(error.__traceback__)
    own = str(Path(__file__).parent.parent)
    shown = [it for it in frames if not it.filename.startswith((own, "<frozen")) and Path(it.filename).parent.name != "importlib"]
    if isinstance(error, SyntaxError):
        shown = []
    text = "".join(["the service cannot be imported\n", *traceback.format_list(shown), *traceback.format_exception_only(type(error), error)])
    if "can't start new thread" in str(error):
        packages = [it.filename.partition("/site-packages/")[2].partition("/")[0] for it in frames]
        text += f"{next(filter(None, reversed(packages)), 'the service')} starts a thread, and WebAssembly has no threads"
    return text.replace(f"{root}/", "").rstrip()
