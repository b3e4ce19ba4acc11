"""Servers and checks that the suites of all languages share."""

import hashlib
import http.server
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness import Application, free_ports


class _Echo(http.server.BaseHTTPRequestHandler):
    """Returns the body and a header. `/pair` waits for a second request, and `/silent` never answers."""

    protocol_version = "HTTP/1.1"
    pair = threading.Barrier(2)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while "Transfer-Encoding" in self.headers and (size := int(self.rfile.readline(), 16)):
            body += self.rfile.read(size + 2)[:-2]
        if "Transfer-Encoding" in self.headers:
            self.rfile.readline()
        if self.path == "/silent":
            self.rfile.read()
            return
        if self.path == "/pair":
            self.pair.wait(4)
        body += f" {self.headers['X-Shelf']}".encode()
        self.send_response(201)
        self.send_header("Set-Cookie", "seen=yes")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        """Keeps the test's output clean."""


@contextmanager
def echo_server(certificate: Path | None = None) -> Iterator[int]:
    """Yields the port of a local server. With `certificate`, it creates that file and uses TLS."""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Echo)
    if certificate:
        key = certificate.with_suffix(".key")
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"]
        command += ["-subj", f"/CN={certificate.stem}", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE"]
        subprocess.run([*command, "-keyout", str(key), "-out", str(certificate)], check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield server.server_port
    finally:
        server.shutdown()
        server.server_close()


@contextmanager
def postgres_server() -> Iterator[int]:
    """Yields the port of a temporary server with the user `shop`."""
    # Debian keeps the server's programs off the PATH.
    programs = Path(shutil.which("initdb") or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"))).parent
    (port,) = free_ports(1)
    # PostgreSQL refuses to run as root.
    user = "nobody" if os.getuid() == 0 else None
    with tempfile.TemporaryDirectory() as data:
        if user:
            shutil.chown(data, user)

        def run(program: str, *arguments: str) -> None:
            subprocess.run([f"{programs}/{program}", "-D", data, *arguments], check=True, stdout=subprocess.DEVNULL, cwd=data, user=user)

        run("initdb", "-N", "-U", "shop", "-A", "trust", "-E", "UTF8")
        run("pg_ctl", "-w", "-l", f"{data}/log", "-o", f"-p {port} -c listen_addresses=127.0.0.1 -c unix_socket_directories= -c fsync=off", "start")
        try:
            yield port
        finally:
            run("pg_ctl", "-m", "immediate", "stop")


def check_upload(test: unittest.TestCase, app: Application, path: str) -> None:
    """Uploads a file that is large enough for frameworks to spool it to `/tmp`."""
    content = bytes(range(256)) * 6000
    body = b'--cut\r\nContent-Disposition: form-data; name="file"; filename="a.bin"\r\n\r\n' + content + b"\r\n--cut--\r\n"
    response = app.request(path, "POST", body, {"Content-Type": "multipart/form-data; boundary=cut"})
    test.assertEqual(response.text, hashlib.sha256(content).hexdigest())


def check_streaming(test: unittest.TestCase, app: Application, path: str) -> None:
    """Each line must come back before the next one is sent, and a body of 1 MB must arrive unchanged."""
    with socket.create_connection(("127.0.0.1", app.ports[8080]), timeout=60) as connection:
        connection.sendall(f"POST {path} HTTP/1.1\r\nHost: shop\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
        # The host reads the first 64 KiB before it calls a service.
        for line in (b"x" * 70_000 + b"first\n", b"second\n"):
            connection.sendall(b"%x\r\n%b\r\n" % (len(line), line))
            received = b""
            while line[-6:] not in received:
                piece = connection.recv(4096)
                test.assertTrue(piece, received)
                received += piece
        connection.sendall(b"0\r\n\r\n")
    body = (b"x" * 9_999 + b"\n") * 100
    test.assertTrue(app.request(path, "POST", body).body == body)


def check_todos(test: unittest.TestCase, app: Application, base: str = "", hosts: int = 1) -> None:
    """Uses the generated API through each host in turn."""
    json = {"Content-Type": "application/json", "Origin": "http://elsewhere.test"}
    app.request(f"{base}/todos", "DELETE")
    added = app.request(f"{base}/todos", "POST", b'{"title": "Read", "order": 4}', json)
    test.assertEqual((added.status, added.headers["Access-Control-Allow-Origin"]), (201, "*"))
    path = f"{base}/todos/{added.json()['id']}"
    test.assertEqual(added.json()["url"], app.url() + path)
    test.assertTrue(app.request(path, "PATCH", b'{"completed": true}', json, host=1 % hosts).json()["completed"])
    listed = app.request(f"{base}/todos", host=2 % hosts).json()
    test.assertEqual([(it["title"], it["order"], it["completed"]) for it in listed], [("Read", 4, True)])
    test.assertIn(app.request(f"{base}/todos", "POST", b'{"title": 1}', json).status, (400, 422))
    test.assertIn("<h1>To do</h1>", app.request(f"{base}/").text)
    test.assertEqual(app.request(f"{base}/static/style.css").headers.get_content_type(), "text/css")
    test.assertEqual((app.request(path, "DELETE").status, app.request(path).status), (204, 404))
