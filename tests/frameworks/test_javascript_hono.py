"""The Hono application with further routes, on three hosts: under `dev`, and then as a package."""

import gzip
import http.client
import json
import time
import unittest
from collections.abc import Iterator

import harness
import support

SHORTCUT = b"bookshop:file:/app/service.bundle.js"
JSON = {"Content-Type": "application/json"}


@harness.slow
class Hono(unittest.TestCase):
    def setUp(self) -> None:
        self.app = app = harness.Application("javascript-hono", "--framework", "hono", hosts=3)
        app.edit("config/cluster.toml", "replicas = 1", "replicas = 3")
        self.assertIn("# pass 4", app.shell("npm test", "hello"))
        # Unlike the application below, the template exports the result of `basePath`.
        app.cli("build")
        app.cli("new", "greeter", "--lang", "javascript", "--export", "greeter")
        app.write("hello/wit/world.wit", "package service:hello;\nworld service {\n  import shop:greeter/greeter@0.1.0;\n}\n")
        app.cli("wit", "packages", "greeter/wit", "--sync", "--out", "hello/wit/deps")
        app.write("hello/generated.ts", app.read("hello/service.ts"))
        app.copy("javascript/features")
        app.edit("hello/package.json", '"dependencies": {', '"dependencies": {\n"zod": "4.6.7", "ms": "2.1.3", "@types/ms": "2.1.0",')
        app.write("hello/package.json", "\ufeff" + app.read("hello/package.json").replace("\n", "\r\n"))
        database = self.enterContext(support.postgres_server())
        grants = [f"http:127.0.0.1:{app.ports[8080]}", f"tcp:127.0.0.1:{database}"]
        app.configure(f'instance = "pooled"\ngrants = {grants}\nconfig = {{ greeting = "Tere" }}\nenv = {{ SHELF = "7", NODE_ENV = "staging" }}')
        app.configure(f'postgres = {{ default = "postgres://shop@127.0.0.1:{database}/postgres?sslmode=disable" }}')

    def test_dev_and_a_package_behave_the_same(self) -> None:
        app = self.app
        with app.running("dev"):
            self.assertIn(SHORTCUT, (app.root / "hello/service.wasm").read_bytes())
            self.check_everything("dev")
            self.check_edits()
        self.assertIn("# fail 0", app.shell("npm test", "hello"))
        app.write("hello/typo.ts", "export const pages: number = 'many';\n")
        self.assertIn("typo.ts(1,14): error TS2322", app.cli("build", succeeds=False))
        (app.root / "hello/typo.ts").unlink()
        app.edit("hello/service.ts", '"second"', '"first"')
        app.shell("BOOKSHOP_DEV=1 node bookshop/build.mjs build", "hello")
        app.cli("pack", "config/cluster.toml", "-o", "shop.tar")
        self.assertFalse(SHORTCUT in (app.root / "shop.tar").read_bytes())
        self.assertFalse(SHORTCUT in (app.root / "hello/service.wasm").read_bytes())
        with app.running("run", "shop.tar"):
            self.check_everything("package")

    def check_edits(self) -> None:
        app = self.app
        source = app.read("hello/service.ts")
        for mistake, message in [("const = 1;", 'Expected identifier but found "="'), ('import "./absent.js";', 'Could not resolve "./absent.js"')]:
            app.write("hello/service.ts", source.replace('"first"', '"broken"') + mistake)
            self.logged(message)
            self.assertEqual(app.request("/version").text, "first")
        app.write("hello/service.ts", source.replace('"first"', '"second"'))
        harness.until("the edit responds", lambda: app.request("/version").text == "second")

    def check_everything(self, mode: str) -> None:
        for check in (self.todos, self.headers, self.streams, self.forms, self.builtins, self.fetch, self.library, self.errors):
            with self.subTest(mode=mode, check=check.__name__):
                check()

    def logged(self, text: str) -> None:
        harness.until(f"the output has {text}", lambda: text in self.app.output(), 60)

    def todos(self) -> None:
        app = self.app
        app.request("/todos", "DELETE")
        added = app.request("/todos", "POST", b'\xef\xbb\xbf{"title": "Read", "order": 4}', JSON)
        self.assertEqual((added.status, added.headers["Access-Control-Allow-Origin"]), (201, "*"))
        path = added.json()["url"].removeprefix(app.url())
        self.assertTrue(app.request(path, "PATCH", b'{"completed": true}', JSON, host=1).json()["completed"])
        self.assertEqual([(it["title"], it["order"], it["completed"]) for it in app.request("/todos", host=2).json()], [("Read", 4, True)])
        self.assertEqual((app.request(path, "DELETE").status, app.request(path).status), (204, 404))
        self.assertEqual(app.request("/todos", "POST", iter([b'{"title": "Chunked"}']), JSON).status, 201)  # type: ignore[arg-type]
        self.assertIn("<h1>To-do list</h1>", app.request("/").text)

    def headers(self) -> None:
        app = self.app
        response = app.request("/headers?q=%C3%A4", headers={"X-Shelf": "caf\xe9", "Cookie": "seen=yes"})
        self.assertEqual(response.json(), {"url": f"{app.url()}/headers?q=%C3%A4", "seen": "yes", "query": "ä"})
        self.assertEqual((response.headers["X-Echo"], response.headers.get_all("Set-Cookie")), ("caf\xe9", ["a=1; Path=/", "b=2; Path=/"]))
        self.assertEqual(response.headers["Content-Length"], str(len(response.body)))
        head = app.request("/version", "HEAD")
        self.assertEqual((head.status, head.headers["Content-Length"]), (200, "5"))
        self.assertEqual(app.request("/replaced").text, "short and longer")
        self.assertEqual(gzip.decompress(app.request("/compressed", headers={"Accept-Encoding": "gzip"}).body), b"book " * 1000)

    def streams(self) -> None:
        app = self.app
        support.check_streaming(self, app, "/echo")
        support.check_streaming(self, app, "/piped")
        # The response is larger than the instance's memory.
        self.assertEqual(len(app.request("/large").body), 100 << 20)

        def slowly() -> Iterator[bytes]:
            # The host reads the first 64 KiB before it calls a service.
            yield bytes(70_000)
            time.sleep(1)
            yield b"second"

        counted = app.request("/count", "POST", slowly()).json()  # type: ignore[arg-type]
        self.assertEqual(counted["bytes"], 70_006)
        self.assertGreater(counted["ticks"], 3, "timers should run while the handler waits for the body")
        connection = app.connect()
        connection.request("GET", "/events")
        with connection.getresponse() as events:
            self.assertEqual(events.readline(), b"data: tick\n")
        connection.close()
        self.assertRaises(http.client.IncompleteRead, app.request, "/broken")
        self.logged("uncaught Error: the shelf broke")

    def forms(self) -> None:
        app = self.app
        support.check_upload(self, app, "/upload")
        multipart = {"Content-Type": 'multipart/form-data; boundary="cut"'}
        parts = ['name="tä"\r\n\r\nö\r\n-cut', 'name="empty"\r\n\r\n', 'filename="a;%22b.png"; name=file\r\nContent-Type: image/png\r\n\r\nabc']
        body = "".join(f"--cut\r\nContent-Disposition: form-data; {part}\r\n" for part in parts).encode()
        expected = [["tä", "ö\r\n-cut"], ["empty", ""], ["file", 'a;"b.png image/png 3']]
        self.assertEqual(app.request("/form", "POST", body + b"--cut--\r\n", multipart).json(), expected)
        self.assertEqual(app.request("/form", "POST", body, multipart).status, 400)
        self.assertEqual(app.request("/form", "POST", b"a=%C3%A4+b", {"Content-Type": "application/x-www-form-urlencoded"}).json(), [["a", "ä b"]])

    def builtins(self) -> None:
        app = self.app
        self.assertEqual(app.request("/builtins").json(), {"sub": "Ann", "commonjs": 2000, "env": "7", "mode": "staging", "url": False, "uuid": 36})
        self.logged("a reader asks { shelf: 7 }")
        self.assertEqual([app.request("/zod", "POST", b'{"title": "Emma", "pages": %b}' % it).json() for it in (b"1", b"1.5")], [True, False])
        self.assertEqual(len({app.request("/random", host=host).text for host in range(3)}), 3)
        self.assertEqual(app.request("/later").status, 204)
        harness.until("the background work is done", lambda: app.request("/stored").text == "done")
        self.assertEqual(app.request("/slow").text, "late")
        self.assertNotIn("a timer outlived its request", app.output())

    def fetch(self) -> None:
        other = self.app.url(host=1)
        refused = f'fetch failed for {other}: add "{other.replace("//", "")}" to the service\'s grants'
        self.assertEqual(self.app.request(f"/fetch?ungranted={other}").json(), [True, "first", 302, "Emma", "TimeoutError", refused, True])
        body = bytes(range(256)) * 4000
        self.assertTrue(self.app.request("/proxy", "POST", body).body == body)
        # An instance that kept the handles of unread responses would reach the host's limit of 4,096.
        self.assertEqual({self.app.request("/handles").status for _ in range(45)}, {204})

    def library(self) -> None:
        app = self.app
        self.assertEqual(app.request("/library").json(), json.loads(app.read("hello/library.json")))
        metrics = app.shell("curl -s $BOOKSHOP_ADMIN/metrics")
        self.assertRegex(metrics, r'bookshop_guest_visits_total\{.*shelf="a".*\} 2')
        self.assertRegex(metrics, r"bookshop_guest_borrowed\{.*\} -3")
        row = {"id": -1, "title": "Emma", "price": 9.5, "sold": True, "cover": None}
        expected = {"affected": 1, "refused": [True, "refused", "23505"], "rows": [row], "large": f"bigint {2**60}"}
        self.assertEqual(app.request("/postgres").json(), expected)

    def errors(self) -> None:
        self.assertEqual(self.app.request("/throw").status, 500)
        line = self.app.read("hello/service.ts").partition("no such shelf")[0].count("\n") + 1
        self.logged("RangeError: no such shelf")
        self.logged(f"(service.ts:{line})")
