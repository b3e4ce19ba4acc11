"""Go services: unchanged net/http programs, the library and the build."""

import http.client
import json
import os
import subprocess
import unittest
import urllib.request
import zipfile
from pathlib import Path
from unittest import mock

import harness
import support
from harness import Application, until

# -trimpath lets these commands share compiled packages with the service's build.
CHECKS = 'export GOFLAGS=-trimpath; go test ./... && go vet ./... && GOOS=wasip1 GOARCH=wasm go vet ./... && test -z "$(gofmt -l .)"'


def create(name: str, *arguments: str, hosts: int = 1) -> Application:
    """Creates an application whose modules come from a directory, into a separate cache."""
    app = Application(name, *arguments, hosts=hosts)
    app.environment |= {
        "GOPROXY": (app.root / "proxy").as_uri(),
        "GONOSUMDB": "example.test",
        "GOMODCACHE": str(app.root / "modules"),
        "GOFLAGS": "-modcacherw",
    }
    return app


def publish(app: Application, name: str, version: str, code: str) -> None:
    module, directory = f"example.test/{name}", f"proxy/example.test/{name}/@v"
    app.write(f"{directory}/{version}.mod", f"module {module}\n")
    app.write(f"{directory}/{version}.info", json.dumps({"Version": version}))
    app.write(f"{directory}/list", "".join(f"{file.stem}\n" for file in (app.root / directory).glob("*.mod")))
    with zipfile.ZipFile(app.root / directory / f"{version}.zip", "w") as archive:
        archive.writestr(f"{module}@{version}/go.mod", f"module {module}\n")
        archive.writestr(f"{module}@{version}/{name}.go", f"package {name}\n{code}\n")


@harness.slow
class Build(unittest.TestCase):
    def test_the_guide(self) -> None:
        with mock.patch.dict(os.environ, GOFLAGS="-trimpath"):
            harness.run_guide("docs/languages/go.md")

    def test_the_template_passes_its_checks_and_serves_under_a_prefix(self) -> None:
        app = create("go-template", "--lang", "go")
        app.shell("go test -trimpath ./...", "hello")
        app.edit("config/cluster.toml", 'path = "/"', 'path = "/hello"')
        with app.running():
            self.assertEqual([app.request(path).text for path in ("/hello/Ann", "/hello/")], ["Hello, Ann!\n", "Hello, hello!\n"])
            self.assertEqual(app.request("/hello/Ann", "PUT").status, 405)
        app.shell(CHECKS, "hello")
        built = (app.root / "hello/service.wasm").read_bytes()
        app.shell("mv hello moved && cd moved && sh bookshop/build.sh install && sh bookshop/build.sh build")
        self.assertTrue((app.root / "moved/service.wasm").read_bytes() == built)

    def test_a_first_program_with_a_dependency_and_a_store_runs_on_three_hosts(self) -> None:
        app = create("go-quickstart", "--lang", "go", hosts=3)
        app.shell("rm service_test.go && sh bookshop/build.sh install", "hello")
        for version, result in (("v1.0.0", "strings.ToUpper(text)"), ("v1.1.0", "strings.ToLower(text)")):
            publish(app, "shout", version, f'import "strings"\nfunc Loudly(text string) string {{ return {result} }}')
        app.copy("go/quickstart")
        app.shell("sh bookshop/build.sh install", "hello")
        self.assertIn("require example.test/shout v1.1.0\n", app.read("hello/go.mod"))
        app.edit("hello/go.mod", "shout v1.1.0", "shout v1.0.0")
        app.configure('stores = { default = "visits" }')
        app.append("[store.visits]\nreplicas = 3")
        with app.running():
            self.assertEqual([app.request("/Ann", host=host).text for host in range(3)], [f"ANN is visitor {count}" for count in (1, 2, 3)])

    def test_packages_that_cannot_run_fail_the_build(self) -> None:
        app = create("go-unbuildable", "--lang", "go")
        publish(app, "native", "v1.0.0", 'import "C"')
        publish(app, "polling", "v1.0.0", 'import "syscall"\nvar Create = syscall.EpollCreate')
        for name, reasons in {
            "native": ["example.test/native uses cgo"],
            "polling": ["example.test/polling", "undefined: syscall.EpollCreate", "does not build for WebAssembly"],
            "absent": ["example.test/absent"],
        }.items():
            app.write("hello/more.go", f'package main\n\nimport _ "example.test/{name}"\n')
            output = app.cli("build", succeeds=False)
            for reason in reasons:
                self.assertIn(reason, output)
        app.write("hello/go.mod", "module service.local/hello\r\n\r\ngo 1.22\r\n")
        self.assertIn("needs Go 1.26", app.cli("build", succeeds=False))


@harness.slow
class Features(unittest.TestCase):
    app: Application
    plain: str
    secure: str
    untrusted: str

    @classmethod
    def setUpClass(cls) -> None:
        app = cls.app = create("go-features", "--lang", "go", "--export", "greeter")
        app.cli("new", "hello", "--lang", "go", "--import", "greeter")
        app.copy("go/features")
        certificates: list[Path | None] = [None, app.root / "trusted.pem", app.root / "untrusted.pem"]
        ports = [cls.enterClassContext(support.echo_server(certificate)) for certificate in certificates]
        cls.plain, cls.secure, cls.untrusted = (
            f"{scheme}://127.0.0.1:{port}" for scheme, port in zip(("http", "https", "https"), ports, strict=True)
        )
        database = cls.enterClassContext(support.postgres_server())
        app.environment["SSL_CERT_FILE"] = str(app.root / "trusted.pem")
        grants = [*(f"http:127.0.0.1:{port}" for port in ports), f"tcp:127.0.0.1:{database}"]
        app.configure(
            f'grants = {grants}\nconfig = {{ greeting = "Tere" }}\nstores = {{ default = "books" }}\nlimits = {{ time = "60s", cpu = "10s" }}'
        )
        app.configure(f'postgres = {{ default = "postgres://shop@127.0.0.1:{database}/postgres?sslmode=disable" }}')
        # Reuse exposes any state that one request leaves behind in the adapter.
        app.append("[store.books]\nreplicas = 1")
        cls.enterClassContext(app.running())

    def logged(self, text: str) -> None:
        until(f"the log has {text}", lambda: text in self.app.output(), 30)

    def fetch(self, *urls: str, body: bytes = b"book", client: str = "") -> list[str]:
        query = "".join(f"&url={url}" for url in urls)
        return self.app.request(f"/fetch?client={client}{query}", "POST", body).text.split("\n")

    def test_patterns_headers_cookies_and_slog(self) -> None:
        response = self.app.request("/books/a%20b?q=%C3%B5", headers={"X-Shelf": "top", "Cookie": "user=ann", "Host": "shop.test"})
        self.assertEqual(response.text, "Tere a b õ shop.test top ann\n")
        self.assertEqual(response.headers.get_all("Set-Cookie"), ["a=1", "b=2"])
        self.assertEqual((response.headers["Content-Type"], response.headers["Content-Length"]), ("text/plain; charset=utf-8", "30"))
        self.logged('found a book id="a b"')

    def test_methods_and_responses_without_a_body(self) -> None:
        for method, status, text in (("PURGE", 418, "PURGE"), ("HEAD", 200, ""), ("GET", 204, ""), ("GET", 304, "")):
            response = self.app.request(f"/status/{status}", method)
            self.assertEqual((response.status, response.text), (status, text))

    def test_embedded_files_and_time_zones(self) -> None:
        self.assertEqual(self.app.request("/static/notice.txt", headers={"Range": "bytes=0-7"}).text, "Embedded")
        self.assertEqual(self.app.request("/static/notice.txt", "HEAD").headers["Content-Length"], "14")
        self.assertEqual(self.app.request("/zone").text, "9:00AM")

    def test_bodies_stream_in_both_directions(self) -> None:
        support.check_streaming(self, self.app, "/echo")

    def test_a_body_may_exceed_the_memory_limit(self) -> None:
        self.assertEqual(self.app.request("/size", "POST", bytes(80 << 20)).text, str(80 << 20))

    def test_an_upload_goes_through_a_temporary_file(self) -> None:
        support.check_upload(self, self.app, "/upload")

    def test_a_panic_is_a_500_with_the_line_in_the_log(self) -> None:
        response = self.app.request("/panic")
        self.assertEqual((response.status, response.text), (500, "Internal Server Error\n"))
        line = self.app.read("hello/service.go").split('panic("the shelf fell")')[0].count("\n") + 1
        self.logged(f"hello/service.go:{line}")
        with self.assertRaises((http.client.HTTPException, ConnectionError)):
            self.app.request("/panic?late=1")

    def test_a_deadlock_is_reported(self) -> None:
        self.assertEqual(self.app.request("/deadlock").status, 500)
        self.logged("all goroutines are blocked")

    def test_the_default_client_speaks_http_and_https(self) -> None:
        self.assertEqual(self.fetch(self.plain, self.secure), ["201 seen=yes book top"] * 2)
        self.assertIn("certificate", self.fetch(self.untrusted)[0])
        self.assertIn("grants", self.fetch(self.app.url())[0])

    def test_goroutines_wait_concurrently(self) -> None:
        self.assertEqual(self.fetch(*[f"{self.plain}/pair"] * 2), ["201 seen=yes book top"] * 2)
        self.assertTrue(self.fetch(*[self.plain] * 8, body=b"x" * 1_000_000) == [f"201 seen=yes {'x' * 1_000_000} top"] * 8)

    def test_a_timeout_ends_a_request(self) -> None:
        self.assertIn("context deadline exceeded", self.fetch(f"{self.plain}/silent", client="impatient")[0])

    def test_another_transport_fails_with_the_remedy(self) -> None:
        self.assertIn("use http.DefaultTransport", self.fetch(self.plain, client="cloned")[0])

    def test_a_reverse_proxy_passes_both_bodies(self) -> None:
        response = self.app.request(f"/proxy/{self.plain.split(':')[-1]}", "POST", bytes(1_000_000), {"X-Shelf": "top"})
        self.assertTrue((response.status, response.body) == (201, bytes(1_000_000) + b" top"), response.body[-100:])

    def test_a_goroutine_finishes_after_the_response(self) -> None:
        self.assertEqual(self.app.request(f"/later?url={self.plain}").status, 200)
        self.logged('sent later result="201 seen=yes')

    def test_the_library(self) -> None:
        self.assertEqual(self.app.request("/library").text, "checked")
        with urllib.request.urlopen(f"http://127.0.0.1:{self.app.ports[9101]}/metrics") as metrics:
            self.assertRegex(metrics.read().decode(), r'bookshop_guest_checks_total\{.*kind="library".*\} 2')
        self.app.write("pages.json", json.dumps({f"page/{number}": number for number in range(2500)}))
        self.app.cli("store", "load", "books", "pages.json")
        self.assertEqual(self.app.request("/count/page/").text, "2500")

    def test_postgres(self) -> None:
        self.assertEqual(self.app.request("/postgres").text, "1 23505 books_pkey Emma 9.5 true [0 255] 86400000005 false\n")

    def test_another_service(self) -> None:
        self.assertEqual(self.app.request("/greet/Ann").text, "Hello, Ann!")

    def test_the_same_program_runs_natively(self) -> None:
        self.app.shell(f"{CHECKS} && go build -o .native .", "hello")
        (port,) = harness.free_ports(1)
        with subprocess.Popen([self.app.root / "hello/.native"], env={"PORT": str(port)}) as server:
            try:
                self.assertEqual(until("it serves", lambda: self.app.shell(f"curl -s 127.0.0.1:{port}/count/page/", succeeds=None)), "0")
            finally:
                server.terminate()
