"""What a Rust handler can do: HTTP in both directions, middleware, and the library."""

import gzip
import http.client
import json
import ssl
import threading
import unittest
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import harness
import test_rust
from harness import Application, until
from support import postgres_server

MEGABYTE = bytes(range(256)) * 4096

setUpModule = test_rust.setUpModule


class Upstream(BaseHTTPRequestHandler):
    """Echoes a POST. `/pair` waits for a second request, and `/never` does not respond."""

    pair = threading.Barrier(2)

    def do_GET(self) -> None:
        if self.path == "/never":
            self.rfile.read()
            return
        if self.path == "/pair":
            self.pair.wait(60)
        self.answer(json.dumps(self.path).encode())

    def do_POST(self) -> None:
        self.answer(self.rfile.read(int(self.headers["Content-Length"])))

    def answer(self, body: bytes) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *arguments: Any) -> None:
        """Keeps the test's output quiet."""


@contextmanager
def upstream(certificates: Path | None = None) -> Iterator[int]:
    with ThreadingHTTPServer(("127.0.0.1", 0), Upstream) as server:
        if certificates:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificates / "server.pem", certificates / "server.key")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


@harness.slow
class Features(unittest.TestCase):
    instance = "per-call"
    app: Application
    plain: str
    secure: str

    @classmethod
    def setUpClass(cls) -> None:
        app = cls.app = Application("rust-features", "--lang", "rust", "--export", "greeter")
        app.cli("new", "web", "--lang", "rust", "--import", "greeter")
        test_rust.TARGET.mkdir(parents=True, exist_ok=True)
        (app.root / "greeter/target").symlink_to(test_rust.TARGET)
        app.copy("rust/features", "web")
        app.edit("web/Cargo.toml", '"json",', '"json", "multipart",')
        dependencies = ['futures-util = { version = "0.3", default-features = false }', 'tower = "0.5"']
        dependencies.append('tower-http = { version = "0.7", features = ["compression-gzip", "timeout"] }')
        app.edit("web/Cargo.toml", "[dependencies]", "\n".join(["[dependencies]", *dependencies]))

        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
        app.shell(f"{request} -subj /CN=authority -keyout ca.key -out ca.pem")
        leaf = "-addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        app.shell(f"{request} -subj /CN=server -CA ca.pem -CAkey ca.key {leaf} -keyout server.key -out server.pem")
        app.environment["SSL_CERT_FILE"] = str(app.root / "ca.pem")
        plain, secure, database = (cls.enterClassContext(server) for server in (upstream(), upstream(app.root), postgres_server()))
        cls.plain, cls.secure = f"http://127.0.0.1:{plain}", f"https://127.0.0.1:{secure}"

        app.write("config/greeting", "Tere")
        lines = [
            f'instance = "{cls.instance}"',
            'stores = { default = "data" }',
            'config = { greeting = { file = "greeting" } }',
            f'postgres = {{ default = "postgres://shop@127.0.0.1:{database}/postgres" }}',
            f'grants = ["http:127.0.0.1:{plain}", "http:127.0.0.1:{secure}", "tcp:127.0.0.1:{database}"]',
        ]
        app.configure("\n".join(lines), "web")
        app.append("[store.data]\nreplicas = 1")
        cls.enterClassContext(app.running())

    def logged(self, text: str) -> None:
        until(f"{text!r} is in {self.app.log}", lambda: text in self.app.output(), 30)

    def check_failure(self, path: str, file: str, comment: str, message: str) -> None:
        """Checks that the client gets a bare 500, and the log the message and the line with `comment`."""
        response = self.app.request(path)
        self.assertEqual(response.status, 500)
        self.assertNotIn(message, response.text)
        lines = self.app.read(f"web/{file}").splitlines()
        self.logged(f"at {file}:{next(number for number, line in enumerate(lines, 1) if comment in line)}:")
        self.logged(message)

    def test_headers_cookies_and_redirects(self) -> None:
        response = self.app.request("/headers?a=b", "REPORT", headers={"Cookie": "c=3", "Host": "shop.example"})
        self.assertEqual(response.json(), {"uri": "/headers?a=b", "host": "shop.example", "cookie": "c=3"})
        self.assertEqual(response.headers.get_all("set-cookie"), ["a=1", "b=2"])
        redirect = self.app.request("/redirect")
        self.assertEqual((redirect.status, redirect.headers["location"]), (303, "/headers"))

    def test_a_megabyte_in_both_directions(self) -> None:
        self.assertEqual(self.app.request("/echo", "POST", MEGABYTE).body, MEGABYTE)

    def test_the_response_streams_while_the_request_does(self) -> None:
        with closing(self.app.connect()) as connection:
            connection.putrequest("POST", "/echo")
            connection.putheader("Transfer-Encoding", "chunked")
            # The host reads the first 64 KiB before it calls a service.
            first = MEGABYTE[:70_000]
            connection.endheaders(b"%x\r\n%b\r\n" % (len(first), first))
            # The response has `Connection: close`, so `connection` closes its socket.
            with connection.sock.dup() as sender:
                response = connection.getresponse()
                self.assertEqual(response.read(len(first)), first)
                sender.sendall(b"4\r\nlast\r\n0\r\n\r\n")
                self.assertEqual(response.read(), b"last")

    def test_an_endless_response_streams(self) -> None:
        with closing(self.app.connect()) as connection:
            connection.request("GET", "/events")
            self.assertEqual(connection.getresponse().read(6), b"0\n1\n2\n")

    def test_a_failed_stream_aborts_the_response(self) -> None:
        with self.assertRaises((http.client.HTTPException, ConnectionError)):
            self.app.request("/broken")
        self.logged("the source broke")

    def test_multipart(self) -> None:
        body = b'--edge\r\nContent-Disposition: form-data; name="f"; filename="a.bin"\r\n\r\n' + MEGABYTE + b"\r\n--edge--\r\n"
        response = self.app.request("/upload", "POST", body, {"Content-Type": "multipart/form-data; boundary=edge"})
        self.assertEqual(response.json(), {"a.bin": len(MEGABYTE)})

    def test_middleware_compresses_and_times_out(self) -> None:
        self.assertEqual(gzip.decompress(self.app.request("/gzip", headers={"Accept-Encoding": "gzip"}).body), b"a" * 1000)
        self.assertEqual(self.app.request("/slow").status, 418)
        self.assertEqual(self.app.request(f"/slow-proxy?url={self.plain}/never").status, 418)

    def test_the_client_speaks_http_and_https(self) -> None:
        for server in (self.plain, self.secure):
            self.assertEqual(self.app.request(f"/proxy?url={server}?a=b").json(), "/?a=b")
            self.assertEqual(self.app.request(f"/proxy?url={server}", "POST", MEGABYTE).body, MEGABYTE)

    def test_outgoing_requests_run_concurrently(self) -> None:
        self.assertEqual(self.app.request(f"/both?url={self.plain}/pair").json(), ["/pair", "/pair"])

    def test_a_task_outlives_the_response(self) -> None:
        self.assertEqual(self.app.request("/later", "POST").status, 200)
        self.logged("the task outlived the response: true")

    def test_failures_log_the_line_of_the_service(self) -> None:
        self.check_failure("/panic", "src/lib.rs", "The line of the panic", "out of ink")
        self.check_failure("/no-config", "src/library.rs", "The line of an error", 'add config = { "absent"')
        self.check_failure("/no-store", "src/library.rs", '"/no-store"', 'add stores = { "other"')
        with upstream() as port:
            self.check_failure(f"/proxy?url=http://127.0.0.1:{port}", "src/lib.rs", "The line of a failed request", "not granted")

    def test_the_store(self) -> None:
        self.assertEqual(self.app.request("/store").json(), json.loads(self.app.read("web/src/store.json")))

    def test_secrets_passwords_and_other_services(self) -> None:
        self.assertEqual(self.app.request("/config").text, "Tere")
        self.assertEqual(self.app.request("/password").json(), [True, False, False, True])
        self.assertEqual(self.app.request("/greet").text, "Hello, Ann!")

    def test_metrics(self) -> None:
        self.app.request("/metrics")
        metrics = self.app.shell(f"curl -s 127.0.0.1:{self.app.ports[9101]}/metrics")
        for series in ('visits_total{.*page="home".*} 2', "stock{.*} 6", "size_bytes_sum{.*} 5"):
            self.assertRegex(metrics, f"bookshop_guest_{series}")

    def test_postgres(self) -> None:
        self.assertEqual(self.app.request("/sql").json(), {"books": [{"id": 1, "title": "Emma", "cover": [1, 2]}], "code": "23505"})

    def test_the_same_routes_against_the_fakes(self) -> None:
        # With one thread, the tests would see each other's data if the fakes did not isolate them.
        self.assertIn("ok. 7 passed", self.app.shell("cargo test -- --test-threads 1", "web"))


class PooledFeatures(Features):
    """A reused instance must not keep anything of a request's runtime."""

    instance = "pooled"
