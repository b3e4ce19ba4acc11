"""The default Python service, a service that exports functions, what the build rejects, and the guide."""

import http.client
import unittest

import harness

OLDER_CONTRACT = """
import os

import humanize
from bookshop import Service, ServiceError, Store, config

GREETING = os.environ["GREETING"] + config.require("mark")


def answer(method, path, body):
    if path == "/store":
        Store().get("a")
    try:
        return 200, f"{GREETING} {method} {path} {humanize.intcomma(len(body))} {Service('greeter').greet(path[1:])}"
    except ServiceError as error:
        return 400, error.value
"""
GREETER = """
from componentize_py_types import Err


def greet(name):
    if not name:
        raise Err("no name")
    return f"Hello, {name}!"
"""
PLAIN_WSGI = """
import io

from wit_world.imports.wasi_http_types import Fields

READERS = {
    "/lines": list,
    "/next": lambda body: [next(body), body.read(1), body.readline()],
    "/text": lambda body: io.TextIOWrapper(body, "ascii").readlines(),
    "/kind": lambda body: isinstance(body, io.BufferedIOBase),
    # The lowest free handles show how many resources the instance holds.
    "/handles": lambda body: max(it.handle for it in [Fields() for _ in range(20)]),
}


def app(environ, start_response):
    path = environ["PATH_INFO"]
    start_response("200 OK", [("not valid" if path == "/header" else "valid", "yes")])
    if path == "/abort":
        yield b"a"
    yield repr(READERS[path](environ["wsgi.input"]) if path != "/header" else "").encode()
"""


@harness.slow
class Python(unittest.TestCase):
    def test_the_default_service_greets(self) -> None:
        app = harness.Application("python-http", "--lang", "python")
        self.assertIn("OK", app.shell("python3 -m unittest", "hello"))
        with app.running():
            self.assertEqual([app.request(it).text for it in ("/", "/Ann", "/%C3%9Clo")], ["Hello, world!\n", "Hello, Ann!\n", "Hello, Ülo!\n"])
            self.assertEqual(app.request("/Ann", "PUT").status, 405)

    def test_a_pooled_instance_reads_bodies_and_releases_each_request(self) -> None:
        app = harness.Application("python-http", "--lang", "python")
        app.write("hello/service.py", PLAIN_WSGI)
        with app.running():

            def check(path: str, expected: object) -> None:
                self.assertEqual(app.request(path, "POST", b"one\ntwo\n").text, repr(expected))

            for _ in range(50):
                check("/lines", [b"one\n", b"two\n"])
                check("/next", [b"one\n", b"t", b"wo\n"])
                check("/text", ["one\n", "two\n"])
                check("/kind", True)
                self.assertEqual([app.request("/kind", "HEAD").status, app.request("/header").status, app.request("/absent").status], [200, 500, 500])
                self.assertRaises((http.client.IncompleteRead, ConnectionError), app.request, "/abort")
                self.assertLess(int(app.request("/handles").text), 30)

    def test_services_call_each_other_and_read_run_time_values(self) -> None:
        app = harness.Application("python-calls", "--lang", "python", "--export", "greeter")
        (directory,) = (it.parent for it in app.root.glob("*/app.py"))
        self.assertIn("OK", app.shell("python3 -m unittest", directory.name))
        app.edit(f"{directory.name}/wit/world.wit", "-> string", "-> result<string, string>")
        app.write(f"{directory.name}/service.py", GREETER)
        app.cli("new", "page", "--lang", "python", "--import", "greeter")
        app.write("page/service.py", OLDER_CONTRACT)
        app.write("page/requirements.txt", "humanize\n")
        app.configure('env = { GREETING = "Tere" }\nconfig = { mark = "!" }', "page")
        with app.running():
            self.assertIn("service.py:7 reads os.environ", app.output())
            self.assertEqual(app.request("/Ann", "POST", bytes(1000)).text, "Tere! POST /Ann 1,000 Hello, Ann!")
            self.assertEqual((app.request("/").status, app.request("/").text), (400, "no name"))
            self.assertEqual(app.request("/store").status, 500)
            harness.until("the log names the lines to add", lambda: "add stores = { default =" in app.output())
            self.assertRegex(app.output(), r'service.py\\?", line 12, in answer')

    def test_the_build_names_what_cannot_run(self) -> None:
        app = harness.Application("python-errors", "--lang", "python")
        working = app.read("hello/service.py")

        def check(requirements: str, code: str, *expected: str) -> None:
            app.write("hello/requirements.txt", requirements)
            app.write("hello/service.py", working + code)
            output = app.cli("build", "config/cluster.toml", succeeds=False)
            for text in expected:
                self.assertIn(text, output)

        check("orjson\nwaitress\n", "", "the package orjson needs native code", "the package waitress can start threads")
        check("", "import threading\nthreading.Thread(target=print).start()\n", "starts a thread, and WebAssembly has no threads")
        check("", "def later():\n    import orjson\n", "cannot import orjson: No module named 'orjson'; add its package to requirements.txt")

    def test_the_guide(self) -> None:
        harness.run_guide("docs/languages/python.md")
