"""Routes that exercise the adapter and the library. The test adds them to the generated Flask application."""

import hashlib
import importlib
import os
import random
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from datetime import date, datetime
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import httpx
import requests
from bookshop import Database, DatabaseError, Store, StoreError, config, metrics, passwords
from flask import Blueprint, Response, render_template, request, session, stream_with_context
from werkzeug.security import check_password_hash, generate_password_hash

probes = Blueprint("probes", __name__, url_prefix="/probe")
VERSION = "first"
NOTE = Path("note.txt").read_text("utf-8")
print("probes are imported")


@probes.get("/version")
def version() -> str:
    return VERSION


@probes.get("/headers/<name>")
def headers(name: str) -> Response:
    session["visits"] = session.get("visits", 0) + 1
    response = Response(f"{name} {request.args['q']} {request.headers['X-Shelf']} {session['visits']}", headers={"X-Reply": "yes"})
    response.set_cookie("flavour", "plain")
    return response


@probes.get("/page")
def page() -> str:
    return render_template("note.html", note=NOTE)


@probes.post("/upload")
def upload() -> str:
    return hashlib.sha256(request.files["file"].read()).hexdigest()


@probes.post("/echo")
def echo() -> Response:
    return Response(stream_with_context(iter(lambda: request.stream.readline(65536), b"")))


@probes.get("/large/<int:megabytes>")
def large(megabytes: int) -> Response:
    return Response(b"x" * 1_000_000 for _ in range(megabytes))


@probes.get("/broken-stream")
def broken_stream() -> Response:
    def pieces() -> Iterator[bytes]:
        yield b"begun"
        time.sleep(0.05)
        raise LookupError("the stream broke")

    return Response(pieces())


@probes.get("/fail")
def fail() -> str:
    raise LookupError("no such book")


@probes.get("/random")
def number() -> str:
    return str(random.random())


@probes.get("/standard")
def standard() -> dict[str, object]:
    import asyncio
    from concurrent.futures import ThreadPoolExecutor

    # The build cannot see these imports, so the modules come from the embedded files.
    late = {name: importlib.import_module(name) for name in ("fractions", "xml.dom.minidom", "email.mime.text", "slugify")}
    return {
        "fraction": str(late["fractions"].Fraction(2, 4)),
        "slug": late["slugify"].slugify("Ülo Õun"),
        "codecs": ["あ".encode("shift_jis").hex(), "я".encode("koi8_r").hex(), "a".encode("utf-16-le").hex()],
        "tokyo": datetime.fromtimestamp(0, ZoneInfo("Asia/Tokyo")).isoformat(),
        "threads": [*ThreadPoolExecutor().map(abs, [-1]), asyncio.run(asyncio.to_thread(abs, -2))],
        "files": sorted(it for it in os.listdir() if it.startswith((".", "note", "outside"))),
    }


@probes.get("/passwords")
def hashes() -> list[object]:
    made = [generate_password_hash("secret"), generate_password_hash("secret", "pbkdf2")]
    own = passwords.hash("secret")
    return [
        [check_password_hash(it, attempt) for it in made for attempt in ("secret", "wrong")],
        [own.split("$")[1], passwords.verify("secret", own), passwords.verify("wrong", own), passwords.needs_rehash(own)],
        [hashlib.pbkdf2_hmac("sha1", b"a", b"b", 3).hex(), hashlib.scrypt(b"a", salt=b"b", n=16, r=1, p=1).hex()],
    ]


@probes.get("/library")
def library() -> list[object]:
    store = Store()
    for key in ("a", "a/1", "a/2", "b"):
        store.set(key, key.upper())
    store.delete("count")
    metrics.count("probes", 2, kind="library")
    metrics.gauge("shelves", 3)
    metrics.observe("order_cents", 120)
    errors = []
    for attempt in (lambda: Store("other").get("a"), lambda: store.set("large", bytes(1_000_001))):
        try:
            attempt()
        except StoreError as error:
            errors.append(str(error))
    return [
        [config.require("greeting"), config.get("absent", "default")],
        [list(store.keys("a")), [value.decode() for _, value in store.items("a/")], store.exists("c"), store.increment("count", 5)],
        [store.compare_and_swap("b", "other", "C"), store.compare_and_swap("b", "B", "C"), store.compare_and_swap("b", None, "D")],
        errors,
    ]


@probes.get("/sql")
def sql() -> list[object]:
    database = Database()
    database.execute("drop table if exists books")
    database.execute("create table books (id int primary key, title text, added date, sold bool)")
    with database.transaction() as transaction:
        added = transaction.execute("insert into books values ($1, $2, $3, $4)", 1, None, date(2026, 1, 2), True)
    code = None
    try:
        with database.transaction() as transaction:
            transaction.execute("insert into books (id) values (2)")
            transaction.execute("insert into books (id) values (1)")
    except DatabaseError as error:
        code = error.code
    return [added, code, database.query("select * from books")]


@probes.get("/fetch/<client>")
def fetch(client: str) -> dict[str, Any]:
    url, seconds = request.args["url"], float(request.args.get("timeout", 30))
    pieces = iter([b"one ", b"two"])
    try:
        if client == "urllib":
            with urllib.request.urlopen(urllib.request.Request(url, b"one two", {"X-Shelf": "7"}), timeout=seconds) as answer:
                return {"status": answer.status, "text": answer.read().decode(), "cookie": answer.headers["Set-Cookie"].partition("=")[2]}
        reply: Any
        if client == "requests":
            reply = requests.post(url, pieces, headers={"X-Shelf": "7"}, timeout=seconds)
        else:
            reply = httpx.post(url, content=pieces, headers={"X-Shelf": "7"}, timeout=seconds)
        return {"status": reply.status_code, "text": reply.text, "cookie": reply.cookies["seen"]}
    except (OSError, httpx.TransportError) as error:
        return {"error": type(error).__name__, "message": str(error)}
