"""Gives the standard library and well-known packages what they lack in WebAssembly: HTTP, an event loop and key derivation."""

import asyncio
import concurrent.futures
import contextvars
import hashlib
import importlib
import sys
import tempfile
import zoneinfo
from collections.abc import Callable
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

from componentize_py_types import Err
from wit_world.imports import bookshop_passwords

from . import http_socket, loaders, loop


def install(packages: str) -> None:
    import http.client
    import urllib.request

    _replace(http.client.HTTPConnection, connect=http_socket.connect)
    _replace(http.client.HTTPSConnection, connect=http_socket.connect)
    _replace(urllib.request.AbstractHTTPHandler, do_open=_with_url_errors(urllib.request.AbstractHTTPHandler.do_open))
    _replace(asyncio, new_event_loop=loop.Loop)
    _replace(asyncio.events, new_event_loop=loop.Loop)
    _replace(concurrent.futures.ThreadPoolExecutor, submit=_submit)
    _replace(hashlib, pbkdf2_hmac=_pbkdf2_hmac, scrypt=_scrypt)
    tempfile.tempdir = "/tmp"
    zoneinfo.reset_tzpath([f"{packages}/tzdata/zoneinfo"])
    sys.meta_path.insert(0, _Finder())


def _replace(owner: object, **attributes: object) -> None:
    for name, value in attributes.items():
        setattr(owner, name, value)


def _with_url_errors(do_open: Callable[..., Any]) -> Callable[..., Any]:
    """A failure to connect only shows when the response is read, where `urllib` does not convert it."""
    from urllib.error import URLError

    def wrapper(*args: Any, **kwargs: Any) -> Any:
        try:
            return do_open(*args, **kwargs)
        except ConnectionError as error:
            raise URLError(error) from None

    return wrapper


def _submit(executor: object, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> concurrent.futures.Future[Any]:
    future: concurrent.futures.Future[Any] = concurrent.futures.Future()
    try:
        future.set_result(function(*args, **kwargs))
    except Exception as error:  # noqa: BLE001 - the future raises it again
        future.set_exception(error)
    return future


def _derive(function: Callable[..., bytes], password: bytes, salt: bytes, *numbers: int) -> bytes:
    if not all(isinstance(number, int) and 0 < number < 2**32 for number in numbers):
        raise ValueError("the cost parameters and the key length must be positive 32-bit integers")
    try:
        return function(bytes(memoryview(password)), bytes(memoryview(salt)), *numbers)
    except Err as error:
        raise ValueError(error.value) from None


def _pbkdf2_hmac(hash_name: str, password: bytes, salt: bytes, iterations: int, dklen: int | None = None) -> bytes:
    digest = bookshop_passwords.Digest.__members__.get(hash_name.upper())
    if digest is None:
        raise ValueError(f"unsupported hash type {hash_name}; use sha1, sha256 or sha512")
    length = hashlib.new(hash_name.lower()).digest_size if dklen is None else dklen
    return _derive(lambda *arguments: bookshop_passwords.pbkdf2(digest, *arguments), password, salt, iterations, length)


def _scrypt(password: bytes, *, salt: bytes, n: int, r: int, p: int, maxmem: int = 0, dklen: int = 64) -> bytes:
    return _derive(bookshop_passwords.scrypt, password, salt, n, r, p, dklen)


def _urllib3(module: Any) -> None:
    _replace(module.HTTPConnection, connect=http_socket.connect, is_connected=False)
    _replace(module.HTTPSConnection, connect=http_socket.connect)


def _httpx(module: Any) -> None:
    from . import httpx_transport

    httpx_transport.install()


def _anyio(module: Any) -> None:
    async def run_sync(func: Callable[..., Any], *args: Any, **options: Any) -> Any:
        return contextvars.copy_context().run(func, *args)

    module.run_sync = run_sync


def _sqlalchemy(module: Any) -> None:
    importlib.import_module("bookshop.sql.dialect")


AFTER_IMPORT = {"urllib3.connection": _urllib3, "httpx": _httpx, "anyio.to_thread": _anyio, "sqlalchemy": _sqlalchemy}
# FastAPI turns off pydantic 1 on Python 3.14, although pydantic 1.10.25 added support for it. pydantic 2 is native code.
VERSION_CHECKS = ("fastapi._compat.may_v1", "fastapi._compat.main")


class _Loader(loaders.SourceLoader):
    def exec_module(self, module: Any) -> None:
        if self.name in VERSION_CHECKS:
            source = self.get_data(self.path).replace(b"(3, 14)", b"(3, 15)")
            exec(self.source_to_code(source, self.path), vars(module))  # noqa: S102 - this is the import itself
        else:
            super().exec_module(module)
            AFTER_IMPORT[self.name](module)


class _Finder:
    """Patches a package whenever it is imported, which may be long after the snapshot."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
        if name not in AFTER_IMPORT and name not in VERSION_CHECKS:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is not None and spec.origin is not None:
            spec.loader = _Loader(name, spec.origin)
        return spec
