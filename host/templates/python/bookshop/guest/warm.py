"""Does the lazy initialisation of frameworks before the snapshot, so that a fresh instance does not repeat it.

Requests go only to throwaway applications. The user's handlers never run during a build.
"""

import gc
import importlib
import mimetypes
import sys
from contextlib import suppress
from typing import Any

from .application import server_for
from .exchange import Exchange
from .streams import Headers

# Modules that a loaded module imports on first use.
LATE_IMPORTS = {
    "encodings": ["encodings.ascii", "encodings.idna", "encodings.latin_1", "encodings.unicode_escape", "encodings.utf_8_sig"],
    "datetime": ["_strptime"],
    "anyio": ["anyio._backends._asyncio", "anyio.to_thread"],
    "jinja2": ["jinja2.debug"],
    "requests": ["netrc"],
}
# The interpreter specialises bytecode during its first executions, and each such write would copy a page in every instance.
ROUNDS = 12


class _Rehearsal(Exchange):
    """An exchange without a host, which is also its own request and response body."""

    def __init__(self, method: str, path: str, body: bytes = b"") -> None:
        self.method, self.path, self.query, self.scheme, self.authority = method, path, "a=b", "http", "localhost:8080"
        self.headers = [("accept", b"*/*"), ("cookie", b"a=b"), ("content-type", b"application/json"), ("content-length", b"%d" % len(body))]
        self.writer, self.has_body, self._body = None, True, body

    def take(self, size: int) -> bytes:
        body, self._body = self._body, b""
        return body

    read = take

    def reader(self) -> Any:
        return self

    def start(self, status: int, headers: Headers) -> Any:
        self.writer = self  # type: ignore[assignment]
        return self

    def offer(self, data: bytes) -> bytes:
        return b""

    write = offer

    def finish(self) -> None:
        """Has no body to end."""


def _import_late() -> None:
    for loaded, late in LATE_IMPORTS.items():
        for name in late if loaded in sys.modules else []:
            with suppress(ImportError):
                importlib.import_module(name)


def packages() -> None:
    """Prepares the packages that are loaded."""
    mimetypes.init()
    _import_late()
    for package, kind, create in (("flask", "wsgi", _flask), ("starlette", "asgi", _starlette)):
        # Warming only saves time, so a version that does not fit must not fail the build.
        with suppress(Exception):
            for round_ in range(ROUNDS if package in sys.modules else 0):
                # Each round starts a server, because a fresh instance runs the lifespan too.
                serve = server_for(kind, create())
                for request in (("GET", "/Ann"), ("POST", "/Ann", b'{"a": %d}' % round_), ("GET", "/no/page")):
                    serve(_Rehearsal(*request), "")


def _flask() -> Any:
    flask = sys.modules["flask"]
    app = flask.Flask("flask")
    app.secret_key = "rehearsal"
    app.get("/<name>", endpoint="page")(lambda name: flask.render_template_string("{{ name }} {{ url_for('page', name=name) }}", name=name))
    app.post("/<name>", endpoint="data")(lambda name: flask.session.update(flask.request.args) or flask.request.get_json())
    return app


def _starlette() -> Any:
    if fastapi := sys.modules.get("fastapi"):
        app = fastapi.FastAPI()

        @app.get("/{name}")
        def page(name: str) -> dict[str, str]:
            return {"name": name}

        @app.post("/{name}")
        async def data(body: dict[str, int]) -> dict[str, int]:
            return body

        return app
    responses = importlib.import_module("starlette.responses")
    app = importlib.import_module("starlette.applications").Starlette()
    app.add_route("/{name}", lambda request: responses.JSONResponse(request.path_params), ["GET", "POST"])
    return app


def application() -> None:
    """Builds the routing tables and compiles the templates of the user's application."""
    _import_late()
    for app in _instances("flask", "Flask"):
        app.url_map.update()
        _ = app.jinja_env
    for app in _instances("starlette.applications", "Starlette"):
        app.middleware_stack = app.middleware_stack or app.build_middleware_stack()
    for environment in _instances("jinja2", "Environment"):
        # Embedded files never change, but their times differ from those during the build.
        environment.auto_reload = False
        # A template that fails here fails again when a request renders it, as it does under `dev`.
        with suppress(Exception):
            for name in environment.list_templates():
                with suppress(Exception):
                    environment.get_template(name)


def _instances(module: str, name: str) -> list[Any]:
    kind = getattr(sys.modules.get(module), name, None)
    # `isinstance` would consult `__class__`, which proxies such as Flask's `request` compute.
    return [it for it in gc.get_objects() if issubclass(type(it), kind)] if kind else []
