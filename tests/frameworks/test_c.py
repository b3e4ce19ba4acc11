"""C services: the handler, the library and the build."""

import json
import unittest
import urllib.request

import harness
import support
from harness import Application, until


@harness.slow
class Build(unittest.TestCase):
    def test_the_guide(self) -> None:
        harness.run_guide("docs/languages/c.md")

    def test_the_template_passes_its_test_and_serves_without_a_store(self) -> None:
        app = Application("c-template", "--lang", "c")
        app.write("hello/compile_flags.txt", "-Werror\n")
        self.assertIn("passed", app.shell("sh bookshop/build.sh test", "hello"))
        with app.running():
            self.assertEqual([app.request(path).text for path in ("/", "/hello/Ann?a=1")], ["Hello, world!\n", "Hello, Ann!\n"])
            self.assertEqual(app.request("/Ann", "PUT").status, 405)
        built = (app.root / "hello/service.wasm").read_bytes()
        app.shell("mv hello moved")
        self.addCleanup(app.shell, "mv moved hello")
        app.shell("sh bookshop/build.sh install && sh bookshop/build.sh build", "moved")
        self.assertTrue((app.root / "moved/service.wasm").read_bytes() == built)


@harness.slow
class Features(unittest.TestCase):
    app: Application

    @classmethod
    def setUpClass(cls) -> None:
        app = cls.app = Application("c-features", "--lang", "c", "--export", "greeter")
        app.cli("new", "hello", "--lang", "c", "--import", "greeter")
        app.copy("c/features")
        app.write("hello/compile_flags.txt", '\ufeff-Werror\r\n\r\n-DSHELF="top shelf"\r\n')
        database = cls.enterClassContext(support.postgres_server())
        app.configure(f'grants = ["tcp:127.0.0.1:{database}"]\nconfig = {{ greeting = "Tere" }}\nstores = {{ default = "books" }}')
        app.configure(f'postgres = {{ default = "postgres://shop@127.0.0.1:{database}/postgres?sslmode=disable" }}')
        app.configure('instance = "pooled"\nlimits = { time = "60s" }')
        app.append("[store.books]\nreplicas = 1")
        cls.enterClassContext(app.running())

    def logged(self, text: str) -> None:
        until(f"the log has {text}", lambda: text in self.app.output(), 30)

    def test_methods_queries_and_headers(self) -> None:
        response = self.app.request("/headers?a=1&title=%C3%95+b", "PURGE", headers={"Cookie": "user=ann"})
        self.assertEqual((response.status, response.text), (201, "PURGE Õ b user=ann"))
        headers = [response.headers.get_all(name) for name in ("Set-Cookie", "X-Shelf", "Content-Length")]
        self.assertEqual(headers, [["a=1", "b=2"], ["top shelf"], ["19"]])
        self.logged("looked for Õ b")

    def test_responses_without_a_body(self) -> None:
        self.assertEqual(self.app.request("/greet", "HEAD").headers["Content-Length"], "11")
        self.assertEqual(self.app.request("/empty").status, 204)

    def test_bodies_stream_in_both_directions(self) -> None:
        support.check_streaming(self, self.app, "/echo")

    def test_a_whole_body_has_a_limit(self) -> None:
        self.assertTrue(self.app.request("/whole", "POST", bytes(1_000_000)).body == bytes(1_000_000))
        self.assertEqual(self.app.request("/whole", "POST", bytes(1_000_001)).text, "the request body exceeds 1000000 bytes")

    def test_a_failed_assertion_is_a_500_with_the_line_in_the_log(self) -> None:
        self.assertEqual(self.app.request("/abort").status, 500)
        line = self.app.read("hello/service.c").split('"/abort"')[0].count("\n") + 1
        self.logged(f"service.c: handle: {line}")

    def test_the_library(self) -> None:
        self.assertEqual(self.app.request("/library").text, "checked")
        with urllib.request.urlopen(f"http://127.0.0.1:{self.app.ports[9101]}/metrics") as metrics:
            self.assertRegex(metrics.read().decode(), r'bookshop_guest_checks_total\{.*kind="library".*\} 2')
        self.app.write("pages.json", json.dumps({f"page/{number}": number for number in range(2500)}))
        self.app.cli("store", "load", "books", "pages.json")
        self.assertEqual(self.app.request("/pages").text, "2500")

    def test_postgres(self) -> None:
        self.assertEqual(self.app.request("/postgres").text, "1 Emma 9.5")

    def test_another_service(self) -> None:
        self.assertEqual(self.app.request("/greet").text, "Hello, Ann!")

    def test_the_fakes_behave_like_the_host(self) -> None:
        printed = self.app.shell("sh bookshop/build.sh test", "hello").splitlines()
        self.assertEqual(printed, ["checked", "1 Emma 9.5", "Ann", "body", "looked for Emma", "201 top shelf PUT Emma a"])
