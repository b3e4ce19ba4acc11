"""The Flask application with further routes, in fresh instances on three hosts: under `dev`, and then as a package."""

import hashlib
import http.client
import time
import unittest
from contextlib import ExitStack
from urllib.parse import urlencode

import harness
import support

SETUP = """
from probes import probes

app.secret_key = "only for this test"
app.config["MAX_CONTENT_LENGTH"] = None
app.register_blueprint(probes)
"""


@harness.slow
class Flask(unittest.TestCase):
    def setUp(self) -> None:
        self.app = app = harness.Application("python-flask", "--lang", "python", "--framework", "flask", hosts=3)
        servers = ExitStack()
        self.addCleanup(servers.close)
        trusted = app.root.parent / "trusted.pem"
        self.plain = servers.enter_context(support.echo_server())
        self.ungranted = servers.enter_context(support.echo_server())
        self.secure = servers.enter_context(support.echo_server(trusted))
        self.untrusted = servers.enter_context(support.echo_server(app.root.parent / "untrusted.pem"))
        database = servers.enter_context(support.postgres_server())
        app.environment |= {"SSL_CERT_FILE": str(trusted), "DATABASE_URL": f"postgres://shop@127.0.0.1:{database}/postgres?sslmode=disable"}
        grants = [f"tcp:127.0.0.1:{database}", *(f"http:127.0.0.1:{port}" for port in (self.plain, self.secure, self.untrusted))]
        app.configure(f'grants = {grants}\nconfig = {{ greeting = "Tere" }}\npostgres = {{ default = {{ env = "DATABASE_URL" }} }}')
        app.edit("config/cluster.toml", 'instance = "pooled"', 'instance = "per-call"')
        app.write("config/cluster.toml", app.read("config/cluster.toml").replace("replicas = 1", "replicas = 3"))
        app.copy("python/flask")
        app.write("hello/.env", "SECRET=never-embedded")
        (app.root / "hello/outside.txt").symlink_to(trusted)
        app.write("hello/service.py", app.read("hello/service.py") + SETUP)
        app.write("hello/requirements.txt", "\ufeff" + app.read("hello/requirements.txt") + "requests\r\nhttpx\r\npython-slugify\r\n")

    def test_dev_and_a_package_behave_the_same(self) -> None:
        app = self.app
        with app.running("dev"):
            self.check_edits()
            self.check_everything("dev")
            self.assertIn("OK", app.shell(".venv/bin/python -m unittest", "hello"))
            # Under `dev`, an instance imports the service's modules.
            self.assertIn("probes are imported", app.output())
        # A package must not use anything that `dev` has cached.
        app.write("hello/.venv/dev-base.wasm", "damaged")
        app.cli("pack", "config/cluster.toml", "-o", "shop.tar")
        (app.root / "hello/.venv/dev-base.wasm").unlink()
        self.assertNotIn(b"never-embedded", (app.root / "shop.tar").read_bytes())
        with app.running("run", "shop.tar"):
            self.assertEqual(app.request("/probe/version").text, "third")
            self.check_everything("package")
            self.assertNotIn("probes are imported", app.output())

    def check_edits(self) -> None:
        app = self.app
        self.assertEqual(app.request("/probe/version").text, "first")
        base = app.root / "hello/.venv/dev-base.wasm"
        built = base.stat().st_mtime_ns
        started = time.monotonic()
        app.edit("hello/probes.py", 'VERSION = "first"', 'VERSION = "second"')
        harness.until("the edit is served", lambda: app.request("/probe/version").text == "second")
        print(f"edit to response: {time.monotonic() - started:.1f} s")
        good = app.read("hello/probes.py")
        for mistake, message in (("def broken(:", "SyntaxError"), ("import absent", "cannot import absent"), ("undefined", "NameError")):
            app.write("hello/probes.py", f"{good}\n{mistake}\n")
            harness.until(f"dev reports {message}", lambda: message in app.output())  # noqa: B023 - `until` calls it immediately
            self.assertEqual(app.request("/probe/version").text, "second")
        app.write("hello/probes.py", good)
        app.write("hello/large.txt", "x" * (40 << 20))
        harness.until("dev reports the size", lambda: "the limit is 64 MiB" in app.output())
        (app.root / "hello/large.txt").unlink()
        app.write("hello/probes.py", good.replace('VERSION = "second"', 'import csv\nVERSION = "third"'))
        for host in range(3):
            harness.until("the correction is served", lambda: app.request("/probe/version", host=host).text == "third")  # noqa: B023 - as above
        self.assertEqual(base.stat().st_mtime_ns, built)

    def check_everything(self, build: str) -> None:
        checks = {
            "todos": lambda: support.check_todos(self, self.app, hosts=3),
            "upload": lambda: support.check_upload(self, self.app, "/probe/upload"),
            "streaming": lambda: support.check_streaming(self, self.app, "/probe/echo"),
            "http": self.check_http,
            "failures": self.check_failures,
            "standard library": self.check_standard_library,
            "library": self.check_library,
            "clients": self.check_clients,
        }
        for name, check in checks.items():
            with self.subTest(name, build=build):
                check()

    def check_http(self) -> None:
        first = self.app.request("/probe/headers/%C3%9Clo?q=a+b", headers={"X-Shelf": "7"})
        self.assertEqual((first.text, first.headers["X-Reply"]), ("Ülo a b 7 1", "yes"))
        cookies = [it.partition(";")[0] for it in first.headers.get_all("Set-Cookie", [])]
        self.assertEqual(len(cookies), 2)
        self.assertEqual(self.app.request("/probe/headers/Ann?q=", headers={"X-Shelf": "7", "Cookie": "; ".join(cookies)}, host=1).text, "Ann  7 2")
        self.assertEqual(self.app.request("/probe/page").text, "<p>Tea &amp; cake</p>")
        head = self.app.request("/probe/page", "HEAD")
        self.assertEqual((head.status, head.headers["Content-Length"], head.body), (200, "21", b""))
        # This is more than `limits.memory`.
        self.assertEqual(len(self.app.request("/probe/large/80").body), 80_000_000)

    def check_failures(self) -> None:
        self.assertEqual(self.app.request("/probe/fail").status, 500)
        harness.until("the log has the traceback", lambda: "LookupError: no such book" in self.app.output())
        self.assertRegex(self.app.output(), r'probes.py\\?", line \d+, in fail')
        with self.assertRaises((http.client.IncompleteRead, ConnectionError)):
            self.app.request("/probe/broken-stream")

    def check_standard_library(self) -> None:
        expected = {
            "fraction": "1/2",
            "slug": "ulo-oun",
            "codecs": ["82a0", "d1", "6100"],
            "tokyo": "1970-01-01T09:00:00+09:00",
            "threads": [1, 2],
            "files": ["note.txt"],
        }
        self.assertEqual(self.app.request("/probe/standard").json(), expected)
        self.assertEqual(len({self.app.request("/probe/random").text for _ in range(3)}), 3)
        derived = [hashlib.pbkdf2_hmac("sha1", b"a", b"b", 3).hex(), hashlib.scrypt(b"a", salt=b"b", n=16, r=1, p=1).hex()]
        self.assertEqual(self.app.request("/probe/passwords").json(), [[True, False] * 2, ["argon2id", True, False, False], derived])

    def check_library(self) -> None:
        *results, (unmapped, too_large) = self.app.request("/probe/library").json()
        self.assertEqual(results, [["Tere", "default"], [["a", "a/1", "a/2"], ["A/1", "A/2"], False, 5], [False, True, False]])
        self.assertIn("add stores = { other =", unmapped)
        self.assertIn("store default: ", too_large)
        metrics = self.app.shell(f"curl -s 127.0.0.1:{self.app.ports[9101]}/metrics")
        for name in ("probes_total", "shelves", "order_cents_count"):
            self.assertIn(f"bookshop_guest_{name}", metrics)
        self.assertEqual(self.app.request("/probe/sql").json(), [1, "23505", [{"id": 1, "title": None, "added": "2026-01-02", "sold": True}]])

    def check_clients(self) -> None:
        def fetch(client: str, url: str, timeout: float = 30) -> dict[str, str]:
            return self.app.request(f"/probe/fetch/{client}?{urlencode({'url': url, 'timeout': timeout})}").json()

        errors = {"urllib": ("URLError", "TimeoutError"), "requests": ("ConnectionError", "ReadTimeout"), "httpx": ("ConnectError", "ReadTimeout")}
        for client, (failure, timeout) in errors.items():
            for url in (f"http://127.0.0.1:{self.plain}/", f"https://127.0.0.1:{self.secure}/"):
                self.assertEqual(fetch(client, url), {"status": 201, "text": "one two 7", "cookie": "yes"})
            self.assertEqual(fetch(client, f"https://127.0.0.1:{self.untrusted}/")["error"], failure)
            self.assertEqual(fetch(client, f"http://127.0.0.1:{self.plain}/silent", 0.3)["error"], timeout)
            denied = fetch(client, f"http://127.0.0.1:{self.ungranted}/")
            self.assertEqual(denied["error"], failure)
            self.assertIn(f'add grants = ["http:127.0.0.1:{self.ungranted}"]', denied["message"])
