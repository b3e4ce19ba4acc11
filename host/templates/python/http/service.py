"""The service. `app` can be any WSGI or ASGI application, such as one of Flask, Starlette or FastAPI."""

from collections.abc import Callable
from typing import Any


def app(environ: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    headers = [("Content-Type", "text/plain; charset=utf-8")]
    method = environ["REQUEST_METHOD"]
    if method != "GET":
        start_response("405 Method Not Allowed", [*headers, ("Allow", "GET")])
        return [f"{method} is not allowed\n".encode()]
    # WSGI passes the bytes of the path as Latin-1.
    path = environ["PATH_INFO"].encode("latin-1").decode(errors="replace")
    name = path.split("/")[-1] or "world"
    start_response("200 OK", headers)
    return [f"Hello, {name}!\n".encode()]
