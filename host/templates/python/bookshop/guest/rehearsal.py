"""Passes made-up requests through the adapter and the bindings during the build, with a stand-in for the host."""

import io
import sys
from collections.abc import Callable
from contextlib import redirect_stderr
from typing import Any

import componentize_py_runtime as runtime
from componentize_py_types import Err, Ok
from wit_world.imports import wasi_http_types as types
from wit_world.imports import wasi_streams

from . import resources
from .application import HttpHandler, Serve


def request(serve: Serve, path: str, body: bytes = b"") -> None:
    """Sends a POST if there is a body, and a GET otherwise."""
    headers = [("accept", b"*/*"), ("cookie", b"a=b"), ("content-type", b"application/json"), ("content-length", b"%d" % len(body))]
    reads = [Ok(body)] if body else []
    results: dict[str, Callable[[], object]] = {
        "IncomingRequest.method": types.Method_Post if body else types.Method_Get,
        "IncomingRequest.path_with_query": lambda: f"{path}?a=b",
        "IncomingRequest.scheme": types.Scheme_Http,
        "IncomingRequest.authority": lambda: "localhost:8080",
        "IncomingRequest.headers": lambda: _resource(types.Fields),
        "IncomingRequest.consume": lambda: Ok(_resource(types.IncomingBody)),
        "IncomingBody.stream": lambda: Ok(_resource(wasi_streams.InputStream)),
        "InputStream.read": lambda: reads.pop() if reads else Err(wasi_streams.StreamError_Closed()),
        "Fields.entries": lambda: headers,
        "Fields.from_list": lambda: Ok(_resource(types.Fields)),
        "OutgoingResponse.__init__": lambda: _resource(types.OutgoingResponse),
        "OutgoingResponse.body": lambda: Ok(_resource(types.OutgoingBody)),
        "OutgoingBody.write": lambda: Ok(_resource(wasi_streams.OutputStream)),
        "OutputStream.check_write": lambda: Ok(1 << 20),
    }
    handler = HttpHandler()
    handler.serve = serve
    call_import = runtime.call_import
    # The bindings identify a function by a number that depends on the world, so the caller's name is easier to recognise.
    runtime.call_import = lambda index, arguments: results.get(sys._getframe(1).f_code.co_qualname, lambda: Ok(None))()
    try:
        # The handler logs a failure, and componentize-py accepts only a few kilobytes of output.
        with redirect_stderr(io.StringIO()):
            handler.handle(_resource(types.IncomingRequest), _resource(types.ResponseOutparam))
    finally:
        runtime.call_import = call_import


def _resource(kind: Any) -> object:
    resource = kind.__new__(kind)
    resource.handle = 1
    resource.finalizer = resources.finalize(resource, lambda kind, handle: None, 0, 1)
    return resource
