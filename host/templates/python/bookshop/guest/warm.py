"""Does the lazy initialisation of frameworks before the snapshot, so that a fresh instance does not repeat it.

Requests go only to throwaway applications. The user's handlers never run during a build.
"""

import gc
import importlib
import mimetypes
import re
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from . import rehearsal
from .application import server_for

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


def _import_late() -> None:
    for loaded, late in LATE_IMPORTS.items():
        for name in late if loaded in sys.modules else []:
            with suppress(ImportError):
                importlib.import_module(name)


def packages() -> None:
    """Prepares the packages that are loaded."""
    mimetypes.init()
    _import_late()
    # Compiling has filled the cache of attribute lookups with names that no request needs.
    sys._clear_internal_caches()
    _rehearse("wsgi", _plain)
    for package, kind, create in (("flask", "wsgi", _flask), ("starlette", "asgi", _starlette)):
        # Warming only saves time, so a version that does not fit must not fail the build.
        with suppress(Exception):
            if package in sys.modules:
                _rehearse(kind, create)


def _rehearse(kind: str, create: Callable[[], Any]) -> None:
    for round_ in range(ROUNDS):
        # Each round starts a server, because a fresh instance runs the lifespan too.
        serve = server_for(kind, create())
        rehearsal.request(serve, "/no/page")
        rehearsal.request(serve, "/Ann", b'{"a": %d}' % round_)
        rehearsal.request(serve, "/Ann")
        rehearsal.request(serve, "/json/Ann")


def _plain() -> Any:
    def app(environ: dict[str, Any], start_response: Any) -> list[bytes]:
        start_response("200 OK", [("Content-Type", "text/plain")])
        return [environ["wsgi.input"].read() or b"text"]

    return app


def _flask() -> Any:
    flask = sys.modules["flask"]
    app = flask.Flask("flask")
    app.secret_key = "rehearsal"
    app.get("/<name>", endpoint="page")(lambda name: flask.render_template_string("{{ name }} {{ url_for('page', name=name) }}", name=name))
    app.post("/<name>", endpoint="data")(lambda name: flask.session.update(flask.request.args) or flask.request.get_json())
    # Without a key, Flask takes another path through its sessions.
    keyless = flask.Flask("flask")
    keyless.get("/json/<name>")(lambda name: {"name": name})
    return lambda environ, start_response: (keyless if environ["PATH_INFO"].startswith("/json/") else app)(environ, start_response)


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
        # Werkzeug compiles the pattern of a path segment when a request first reaches it.
        for rule in app.url_map.iter_rules():
            for part in getattr(rule, "_parts", ()):
                with suppress(AttributeError, re.error):
                    if not part.static:
                        re.compile(part.content)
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
