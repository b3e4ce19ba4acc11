"""A Starlette application that exercises the ASGI adapter. The test mounts it in the generated FastAPI application."""

import asyncio
import hashlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import httpx
from bookshop import Store
from starlette.applications import Starlette
from starlette.background import BackgroundTask
from starlette.middleware import Middleware
from starlette.middleware.base import BaseHTTPMiddleware, RequestResponseEndpoint
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response, StreamingResponse
from starlette.routing import Route


@asynccontextmanager
async def lifespan(app: Any) -> AsyncIterator[dict[str, str]]:
    await asyncio.sleep(0.001)
    yield {"shelf": "stocked"}


async def stamp(request: Request, call_next: RequestResponseEndpoint) -> Response:
    response = await call_next(request)
    response.headers["X-Reply"] = "yes"
    return response


def headers(request: Request) -> Response:
    response = JSONResponse([request.path_params["name"], request.headers["X-Shelf"], request.cookies, request.state.shelf])
    response.set_cookie("one", "1")
    response.set_cookie("two", "2")
    return response


async def echo(request: Request) -> Response:
    return StreamingResponse(request.stream())


async def upload(request: Request) -> Response:
    file: Any = (await request.form())["file"]
    return PlainTextResponse(hashlib.sha256(await file.read()).hexdigest())


async def fetch(request: Request) -> Response:
    """The test's server answers only when both requests have arrived."""
    async with httpx.AsyncClient(timeout=float(request.query_params.get("timeout", 30))) as client:
        try:
            replies = await asyncio.gather(*(client.post(request.query_params["url"], content=it, headers={"X-Shelf": "7"}) for it in "ab"))
        except httpx.TransportError as error:
            return JSONResponse(type(error).__name__)
    return JSONResponse([it.text for it in replies])


async def later(request: Request) -> Response:
    return PlainTextResponse(str(Store().exists("later")), background=BackgroundTask(Store().set, "later", "done"))


async def fail(request: Request) -> Response:
    raise LookupError("no such book")


probes = Starlette(
    routes=[
        Route("/headers/{name}", headers, middleware=[Middleware(BaseHTTPMiddleware, dispatch=stamp)]),
        Route("/echo", echo, methods=["POST"]),
        Route("/upload", upload, methods=["POST"]),
        Route("/fetch", fetch),
        Route("/later", later),
        Route("/fail", fail),
    ]
)
