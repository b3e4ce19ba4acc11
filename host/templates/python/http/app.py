"""Passes each HTTP request to `answer` in `service.py` and sends the response."""

from componentize_py_types import Err, Ok
from live import service
from wit_world import exports
from wit_world.imports.types import (
    Fields,
    IncomingRequest,
    Method_Other,
    OutgoingBody,
    OutgoingResponse,
    ResponseOutparam,
)

# The maximum size of one write to a stream.
PIECE_BYTES = 4096


class IncomingHandler(exports.IncomingHandler):
    def handle(self, request: IncomingRequest, response_out: ResponseOutparam) -> None:
        method = request.method()
        name = method.value if isinstance(method, Method_Other) else type(method).__name__
        status, text = service().answer(
            name.removeprefix("Method_").upper(), request.path_with_query() or "/", read(request)
        )
        headers = Fields.from_list([("content-type", b"text/plain; charset=utf-8")])
        response = OutgoingResponse(headers)
        response.set_status_code(status)
        body = response.body()
        ResponseOutparam.set(response_out, Ok(response))
        data = text.encode()
        with body.write() as stream:
            for start in range(0, len(data), PIECE_BYTES):
                stream.blocking_write_and_flush(data[start : start + PIECE_BYTES])
        OutgoingBody.finish(body, None)


def read(request: IncomingRequest) -> bytes:
    pieces = []
    with request.consume() as body, body.stream() as stream:
        while True:
            try:
                pieces.append(stream.blocking_read(PIECE_BYTES))
            except Err:  # End of stream.
                return b"".join(pieces)
