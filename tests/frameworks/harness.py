"""Creates applications with `bookshop-host new`, and runs them on free ports as a user would.

`BOOKSHOP_PROGRAM` names the binary. `BOOKSHOP_TEST_ALL` enables the slow tests.
"""

import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import time
import unittest
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")

REPOSITORY = Path(__file__).resolve().parents[2]
PROGRAM = Path(os.environ.get("BOOKSHOP_PROGRAM", REPOSITORY / "target/release/bookshop-host"))
# Applications, installed tools and machine code stay here between runs.
WORK = REPOSITORY / "target/frameworks"
TOOLS = WORK / "tools"
KEPT = {".venv", "node_modules", "target"}
# The HTTP, peer, API and admin ports of the first host in a generated cluster file.
PORTS = (8080, 7101, 7201, 9101)
HOSTS = ("alpha", "beta", "gamma")
# A first build installs a toolchain, on a machine that may be running other builds.
BUILD_SECONDS = 1200

slow = unittest.skipUnless(os.environ.get("BOOKSHOP_TEST_ALL"), "part of `cargo xtask test --all`")


def until(what: str, attempt: Callable[[], T | None], seconds: float = 180) -> T:
    """Repeats `attempt` until it returns a true value. A refused connection counts as false."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if result := attempt():
                return result
        except ConnectionError:
            pass
        time.sleep(0.05)
    raise AssertionError(f"timed out waiting until {what}")


def free_ports(count: int) -> list[int]:
    """Returns unused ports below the range that the kernel assigns to outgoing connections."""
    ports: list[int] = []
    while len(ports) < count:
        port = 10_000 + int.from_bytes(os.urandom(2), "big") % 20_000
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        if port not in ports:
            ports.append(port)
    return ports


@dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def text(self) -> str:
        return self.body.decode()

    def json(self) -> Any:
        return json.loads(self.body)


class Application:
    """An application in `target/frameworks/NAME/shop`. `arguments` are those of `new`.

    Paths are relative to the application, so its first service is in `hello/`.
    """

    def __init__(self, name: str, *arguments: str, hosts: int = 1) -> None:
        self.root = WORK / name / "shop"
        usual = [port + host for host in range(len(HOSTS)) for port in PORTS]
        self.ports = dict(zip(usual, free_ports(len(usual)), strict=True))
        path = os.pathsep.join([str(PROGRAM.parent), os.environ["PATH"], str(REPOSITORY / "target/go/bin")])
        self.environment = {**os.environ, "PATH": path, "BOOKSHOP_ADMIN": f"127.0.0.1:{self.ports[9101]}"}
        self.log = WORK / name / "run.log"
        self.root.mkdir(parents=True, exist_ok=True)
        _clear(self.root)
        self.cli("new", str(self.root), *arguments)
        self.write("config/cluster.toml", self.with_ports(self.read("config/cluster.toml")))
        for index in range(1, hosts):
            addresses = [f'{key} = "127.0.0.1:{self.ports[port + index]}"' for key, port in zip(("http", "peer", "api", "admin"), PORTS, strict=True)]
            self.append("\n".join(["[[host]]", f'name = "{HOSTS[index]}"', *addresses]))
        (WORK / "compiled").mkdir(exist_ok=True)
        (self.root / "data").mkdir(exist_ok=True)
        (self.root / "data/compiled").symlink_to(WORK / "compiled")

    def with_ports(self, text: str) -> str:
        """Replaces the usual ports in `text` with this application's."""
        return re.sub(r":(\d{4})\b", lambda found: f":{self.ports.get(int(found[1]), found[1])}", text)

    def url(self, host: int = 0) -> str:
        return f"http://127.0.0.1:{self.ports[8080 + host]}"

    def read(self, path: str) -> str:
        return (self.root / path).read_text()

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def copy(self, fixture: str, to: str = "hello") -> None:
        """Copies a directory of `tests/frameworks` over a directory of the application."""
        shutil.copytree(Path(__file__).parent / fixture, self.root / to, dirs_exist_ok=True, copy_function=shutil.copyfile)

    def edit(self, path: str, old: str, new: str) -> None:
        text = self.read(path)
        assert text.count(old) == 1, f"{old!r} should occur once in {path}:\n{text}"
        self.write(path, text.replace(old, new))

    def configure(self, lines: str, service: str = "hello") -> None:
        """Adds keys to a service's section of the cluster file."""
        self.edit("config/cluster.toml", f"[service.{service}]\n", f"[service.{service}]\n{lines}\n")

    def append(self, sections: str) -> None:
        """Adds sections to the cluster file."""
        self.write("config/cluster.toml", f"{self.read('config/cluster.toml')}\n{sections}\n")

    def shell(self, command: str, directory: str = ".", succeeds: bool | None = True) -> str:
        """Runs a shell command, and returns all its output. `succeeds=None` accepts any status."""
        return self._run(["sh", "-c", command], directory, succeeds)

    def cli(self, *arguments: str, succeeds: bool | None = True) -> str:
        """Like `shell`, for `bookshop-host`."""
        return self._run([str(PROGRAM), *arguments], ".", succeeds)

    def _run(self, command: list[str], directory: str, succeeds: bool | None) -> str:
        pipes: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        ended = subprocess.run(command, cwd=self.root / directory, env=self.environment, timeout=BUILD_SECONDS, check=False, **pipes)
        output: str = ended.stdout.decode(errors="replace")
        assert succeeds in (None, ended.returncode == 0), f"{command} exited with {ended.returncode}:\n{output}"
        return output

    @contextmanager
    def running(self, command: str = "run", file: str = "config/cluster.toml", *options: str) -> Iterator[None]:
        """Runs the cluster with `run` or `dev` for the duration of the block."""
        with self.log.open("wb") as log:
            arguments = [str(PROGRAM), command, file, *options]
            process = subprocess.Popen(arguments, cwd=self.root, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            until("the cluster is up", lambda: process.poll() is not None or " is up" in self.output(), BUILD_SECONDS)
            assert process.poll() is None, f"{command} exited"
            yield
        except BaseException as error:
            error.add_note(f"output of {command}:\n{self.output()[-6000:]}")
            raise
        finally:
            process.send_signal(signal.SIGTERM)
            process.wait(120)

    def output(self) -> str:
        """Returns what `run` or `dev` has printed, including the services' logs."""
        return self.log.read_text(errors="replace")

    def connect(self, host: int = 0) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.ports[8080 + host], timeout=120)

    def request(self, path: str, method: str = "GET", body: bytes | None = None, headers: Mapping[str, str] | None = None, host: int = 0) -> Response:
        connection = self.connect(host)
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read())
        finally:
            connection.close()


def _clear(directory: Path) -> None:
    """Removes the files of an earlier run, except for installed tools."""
    for entry in directory.iterdir():
        if entry.is_symlink() or not entry.is_dir():
            entry.unlink()
        elif entry.name not in KEPT:
            _clear(entry)
            if not any(entry.iterdir()):
                entry.rmdir()


def run_guide(page: str) -> None:
    """Follows a page of the manual.

    - Each line of a `sh` block runs in the application's directory. Its output must contain the text after `  # → `.
      With `  # eventually → ` the line is repeated until it does, and with `  # fails → ` it must fail.
    - The first command is `bookshop-host new shop …`, followed by `cd shop`.
    - `bookshop-host dev` or `run` continues in the background, until the next one or the end of the page.
    - A block marked `toml config/cluster.toml` is appended to that file. One marked `diff PATH` is applied to that file.
      With any other `LANGUAGE PATH`, the block replaces the file. Blocks without a path are not run.
    """
    blocks = re.findall(r"^```(\S*) ?(\S*)\n(.*?)^```$", (REPOSITORY / page).read_text(), re.MULTILINE | re.DOTALL)
    first = next(text for language, _, text in blocks if language == "sh").splitlines()[0].split("  #")[0].split()
    assert first[:3] == ["bookshop-host", "new", "shop"], first
    application = Application(f"guide-{Path(page).stem}", *first[3:])
    with ExitStack() as cluster:
        for language, path, text in blocks:
            text = application.with_ports(text)
            if language == "diff" and path:
                old, new = ("".join(line[1:] + "\n" for line in text.splitlines() if not line.startswith(sign)) for sign in "+-")
                application.edit(path, old, new)
            elif path == "config/cluster.toml":
                application.append(text)
            elif path:
                application.write(path, text)
            for line in text.splitlines() if language == "sh" else []:
                words = line.split("  #")[0].split()
                if words[:2] in (["bookshop-host", "dev"], ["bookshop-host", "run"]):
                    cluster.close()
                    cluster.enter_context(application.running(*words[1:]))
                elif words not in ([], first, ["cd", "shop"]):
                    _check_line(application, line)


def _check_line(application: Application, line: str) -> None:
    found = re.fullmatch(r"(.*?)  +# (eventually |fails |)→ (.*)", line)
    command, mode, expected = found.groups() if found else (line, "", "")
    if mode == "eventually ":
        until(f"`{command}` prints {expected}", lambda: expected in application.shell(command, succeeds=None), BUILD_SECONDS)
    else:
        output = application.shell(command, succeeds=not mode)
        assert expected in output, f"`{command}` should print {expected!r}:\n{output}"
