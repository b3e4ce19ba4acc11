"""ASGI: the FastAPI application under a path prefix, with a Starlette application inside it, and the newest Starlette alone."""

import unittest
from collections.abc import Iterator
from contextlib import contextmanager

import harness
import support

# docopt has no wheel, and the marker of six holds only for the component's Python.
STARLETTE_REQUIREMENTS = 'starlette\nhttpx\npython-multipart\ndocopt\nsix; python_version >= "3.14"\n'
STARLETTE = """
import docopt
import six
from probes import lifespan, probes
from starlette.applications import Starlette
from starlette.routing import Mount

app = Starlette(routes=[Mount("/list/probe", probes)], lifespan=lifespan)
"""


@harness.slow
class Asgi(unittest.TestCase):
    def test_fastapi(self) -> None:
        app = harness.Application("python-fastapi", "--lang", "python", "--framework", "fastapi", hosts=3)
        app.write("config/cluster.toml", app.read("config/cluster.toml").replace("replicas = 1", "replicas = 3"))
        app.copy("python/asgi")
        app.write("hello/requirements.txt", app.read("hello/requirements.txt") + "python-multipart\n")
        app.edit("hello/service.py", "import todos\n", "import todos\nfrom probes import lifespan, probes\n")
        app.edit("hello/service.py", 'FastAPI(title="To do")\n', 'FastAPI(title="To do", lifespan=lifespan)\napp.mount("/probe", probes)\n')
        app.configure('env = { BASE_PATH = "/list" }')
        with self.running(app):
            support.check_todos(self, app, "/list", hosts=3)
            self.assertIn("NewTodo", app.request("/list/openapi.json").json()["components"]["schemas"])
            self.assertIn("/list/openapi.json", app.request("/list/docs").text)
        self.assertIn("OK", app.shell(".venv/bin/python -m unittest", "hello"))

    def test_starlette(self) -> None:
        app = harness.Application("python-starlette", "--lang", "python", "--import", "wasi:keyvalue/store")
        app.copy("python/asgi")
        app.write("hello/requirements.txt", STARLETTE_REQUIREMENTS)
        app.write("hello/service.py", STARLETTE)
        with self.running(app):
            self.assertEqual(app.request("/elsewhere").status, 404)

    @contextmanager
    def running(self, app: harness.Application) -> Iterator[None]:
        """Runs the application, and checks the routes that both tests have."""
        with support.echo_server(app.root.parent / "trusted.pem") as port:
            app.environment["SSL_CERT_FILE"] = str(app.root.parent / "trusted.pem")
            app.configure(f'grants = ["http:127.0.0.1:{port}"]')
            with app.running():
                self.assertNotIn("each new instance imports", app.output())
                support.check_upload(self, app, "/list/probe/upload")
                support.check_streaming(self, app, "/list/probe/echo")
                self.check_http(app)
                self.check_tasks(app, f"https://127.0.0.1:{port}")
                yield

    def check_http(self, app: harness.Application) -> None:
        response = app.request("/list/probe/headers/%C3%9Clo", headers={"X-Shelf": "7", "Cookie": "a=b"})
        self.assertEqual(response.json(), ["Ülo", "7", {"a": "b"}, "stocked"])
        self.assertEqual((response.headers["X-Reply"], len(response.headers.get_all("Set-Cookie", []))), ("yes", 2))
        self.assertEqual(app.request("/list/probe/fail").status, 500)
        harness.until("the log has the traceback", lambda: "LookupError: no such book" in app.output())
        self.assertRegex(app.output(), r'probes.py\\?", line \d+, in fail')

    def check_tasks(self, app: harness.Application, server: str) -> None:
        self.assertEqual(app.request(f"/list/probe/fetch?url={server}/silent&timeout=0.3").json(), "ReadTimeout")
        self.assertEqual(app.request(f"/list/probe/fetch?url={server}/pair").json(), ["a 7", "b 7"])
        self.assertEqual(app.request("/list/probe/later").text, "False")
        harness.until("the background task has run", lambda: app.request("/list/probe/later").text == "True")
