"""Measures Flask beside gunicorn and Hono beside workerd. Each pair runs the same source.

Usage: python3 tests/frameworks/benchmark.py [flask] [hono]

Needs wrk on PATH. It installs gunicorn and workerd into the application's directory.
"""

import json
import re
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness import Application, free_ports, until

ROUNDS = 3
SECONDS = 4
CONNECTIONS = 16
CONCURRENT = 100
EDITS = 5

FLASK = """import time

from flask import Flask

app = Flask(__name__)


@app.get("/<mode>/hello/<name>")
def hello(mode, name):
    return {"greeting": f"Hello, {name}!"}


@app.get("/<mode>/wait")
def wait(mode):
    time.sleep(3)
    return "done"
"""

HONO = """import { Hono } from "hono";

const app = new Hono();
app.get("/:mode/hello/:name", (c) => c.json({ greeting: `Hello, ${c.req.param("name")}!` }));
app.get("/:mode/wait", async (c) => {
  await new Promise((resolve) => setTimeout(resolve, 3000));
  return c.text("done");
});
export default app;
"""

WORKERD = """using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = (modules = [(name = "main", esModule = embed ".peer.js")], compatibilityDate = "2025-01-01"))],
  sockets = [(name = "http", address = "127.0.0.1:%d", http = (), service = "main")]
);
"""


def gunicorn(application: Application, port: int) -> str:
    application.shell("python3 -m venv .peer && .peer/bin/pip install --quiet gunicorn --requirement hello/requirements.txt")
    return f"exec .peer/bin/gunicorn --workers 2 --log-level warning --bind 127.0.0.1:{port} --chdir hello service:app"


def workerd(application: Application, port: int) -> str:
    application.shell("npm install --silent --prefix .peer workerd esbuild")
    application.shell(".peer/node_modules/.bin/esbuild hello/service.ts --bundle --format=esm --outfile=.peer.js")
    application.write(".peer.capnp", WORKERD % port)
    return "exec .peer/node_modules/.bin/workerd serve .peer.capnp"


@dataclass
class Stack:
    file: str
    source: str
    # Installs the framework's usual server, and returns the command that starts it on a port.
    peer: Callable[[Application, int], str]


STACKS = {"flask": Stack("hello/service.py", FLASK, gunicorn), "hono": Stack("hello/service.ts", HONO, workerd)}


def get(url: str) -> bytes:
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return bytes(response.read())
    except OSError:
        return b""


def rate(url: str) -> float:
    """Returns requests per second. A run with a failed request is invalid."""
    output = subprocess.run(["wrk", "-t1", f"-c{CONNECTIONS}", f"-d{SECONDS}s", url], capture_output=True, text=True, check=True).stdout
    found = re.search(r"Requests/sec: +([\d.]+)", output)
    assert found and "Non-2xx" not in output, output
    return float(found[1])


def peak_mebibytes(application: Application, url: str) -> float:
    """Returns the host's highest proportional set size while the requests are in flight."""
    pid = application.cli("status", "--field", "hosts.alpha.pid").strip()
    peak, started = 0, time.monotonic()
    with ThreadPoolExecutor(CONCURRENT) as pool:
        requests = [pool.submit(get, url) for _ in range(CONCURRENT)]
        while not all(request.done() for request in requests):
            peak = max(peak, int(Path(f"/proc/{pid}/smaps_rollup").read_text().partition("Pss:")[2].split()[0]))
            time.sleep(0.1)
    assert all(request.result() == b"done" for request in requests)
    assert time.monotonic() - started < 6, "the requests did not all run concurrently"
    return peak / 1024


@contextmanager
def serving(command: str, application: Application, url: str) -> Iterator[None]:
    process = subprocess.Popen(command, shell=True, cwd=application.root)
    try:
        until("the peer responds", lambda: get(url))
        yield
    finally:
        process.terminate()
        process.wait()


def edit_seconds(application: Application, stack: Stack, greeting: str) -> float:
    started = time.monotonic()
    application.write(stack.file, stack.source.replace("Hello", greeting))
    until("the edit responds", lambda: greeting.encode() in get(f"{application.url()}/pooled/hello/Ann"))
    took = time.monotonic() - started
    until("dev is idle", lambda: application.output().rstrip().endswith("watching") or time.monotonic() > started + took + 5)
    return took


def measure(name: str, stack: Stack) -> dict[str, float]:
    application = Application(f"benchmark-{name}", "--framework", name)
    for test in [*application.root.glob("hello/*.test.ts"), *application.root.glob("hello/test_*.py")]:
        test.unlink()
    application.write(stack.file, stack.source)
    cluster = re.sub(r"^(instance|http = \{).*\n", "", application.read("config/cluster.toml"), flags=re.MULTILINE)
    application.write("config/cluster.toml", cluster)
    application.configure('http = { path = "/pooled" }\ninstance = "pooled"')
    with application.running("dev"):
        edits = [edit_seconds(application, stack, f"Edit{number}") for number in range(EDITS)]
    application.write(stack.file, stack.source)
    application.shell("rm -r data/alpha")
    application.cli("build")
    application.append('[service.fresh]\nwasm = "../hello/service.wasm"\nhttp = { path = "/fresh" }\nstores = { default = "hello-data" }')
    [port] = free_ports(1)
    urls = {mode: f"{application.url()}/{mode}/hello/Ann" for mode in ("pooled", "fresh")} | {"peer": f"http://127.0.0.1:{port}/peer/hello/Ann"}
    with application.running(), serving(stack.peer(application, port), application, urls["peer"]):
        assert len({get(url) for url in urls.values()}) == 1, "the servers respond differently"
        rounds = [{mode: rate(url) for mode, url in urls.items()} for _ in range(ROUNDS)]
    rates = {mode: statistics.median(it[mode] for it in rounds) for mode in urls}
    results = {f"{mode} requests/s": value for mode, value in rates.items()}
    results |= {"pooled / peer": rates["pooled"] / rates["peer"], "cost of fresh / pooled": rates["pooled"] / rates["fresh"]}
    for mode in ("pooled", "fresh"):
        with application.running():
            results[f"MiB with {CONCURRENT} {mode} requests"] = peak_mebibytes(application, f"{application.url()}/{mode}/wait")
    return results | {"seconds from edit to response": statistics.median(edits)}


if __name__ == "__main__":
    for chosen in sys.argv[1:] or STACKS:
        print(f"measuring {chosen}; this takes a few minutes", file=sys.stderr)
        print(json.dumps({chosen: {key: round(value, 2) for key, value in measure(chosen, STACKS[chosen]).items()}}, indent=2), flush=True)
