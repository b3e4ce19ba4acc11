"""Tests a rolling upgrade, during which hosts of a release and of this checkout serve together."""

import json
import lzma
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path

from customers import Customers, request, sells
from tools import PROGRAM, ROOT, TARGET, run, start, succeeds, until

HOSTS = ["alpha", "beta", "gamma"]


def released_program(release: str) -> Path:
    folder = TARGET / release
    program = folder / "target/release/bookshop-host"
    if not program.exists():
        folder.mkdir(exist_ok=True)
        run("git", "archive", "--output", folder / "sources.tar", release, cwd=ROOT)
        run("tar", "--extract", "--file", "sources.tar", cwd=folder)
        quickly = [f"--config=profile.release.{setting}" for setting in ("opt-level=0", "debug=false")]
        run("cargo", "build", "--release", "--locked", "--target-dir", "target", *quickly, cwd=folder)
    return program


def call(port: int, function: str, *arguments: object) -> object:
    """Calls SERVICE/FUNCTION at a host's `api` port and returns its result."""
    status, text = request(f"127.0.0.1:{port}", f"/call/{function}", json.dumps(arguments).encode())
    assert status == 200, f"{function}: {status} {text}"
    return json.loads(text)["result"]


def wait_until_ready(admin_port: int) -> None:
    until(f"the host at port {admin_port} is ready", lambda: request(f"127.0.0.1:{admin_port}", "/readyz")[0] == 200)


def have_identities(admin_ports: list[int]) -> bool:
    """Returns whether every group has one identity on all hosts. Groups of a release report zero."""
    identities: dict[str, set[str | None]] = {}
    for port in admin_ports:
        for replica in json.loads(request(f"127.0.0.1:{port}", "/v1/status?scope=host")[1])["replicas"]:
            identities.setdefault(replica["group"], set()).add(replica["founding"])
    return bool(identities) and all(len(found) == 1 and int(found.pop() or 0) for found in identities.values())


def keeper_cluster(limits: str) -> str:
    """Returns a cluster file with one replicated service that stores values on request."""
    hosts = "".join(
        f'[[host]]\nname = "{host}"\nhttp = "127.0.0.1:{29000 + place}"\npeer = "127.0.0.1:{29101 + place}"\n'
        f'api = "127.0.0.1:{29111 + place}"\nadmin = "127.0.0.1:{29301 + place}"\n'
        for place, host in enumerate(HOSTS)
    )
    guests = TARGET / "wasm32-wasip2/component"
    return (
        f'[cluster]\nname = "keeper"\ndata = "data"\n{hosts}'
        f'[service.neighbour]\nwasm = "{guests}/fixture_neighbour.wasm"\n'
        f'[service.keeper]\nwasm = "{guests}/fixture_keeper.wasm"\n{limits}\n'
        'replicated = { replicas = 3, queries = ["fixture:hostile/keeper.length"] }\n'
    )


class Upgrade(unittest.TestCase):
    def test_no_order_fails_during_a_rolling_upgrade_from_f895dda(self) -> None:
        self.upgrade("f895dda", 27000, lambda: None)

    def test_no_order_or_stored_value_is_lost_during_a_rolling_upgrade_from_88d37bd(self) -> None:
        counted = 0

        def count_at_every_host() -> None:
            nonlocal counted
            for place in range(3):
                wait_until_ready(28301 + place)
                counted += 1
                self.assertEqual(call(28111 + place, "shelf/increment", "plain", "visits", 1), {"ok": counted})

        self.upgrade("88d37bd", 28000, count_at_every_host)

    def test_a_large_command_waits_for_the_last_host_of_88d37bd(self) -> None:
        released = released_program("88d37bd")
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "old.toml").write_text(keeper_cluster(""))
        (folder / "new.toml").write_text(keeper_cluster('limits = { writes = "8MiB" }'))
        run(released, "certs", "init", "old.toml", cwd=folder)
        log = self.enterContext((TARGET / "upgrade-large-commands.log").open("w"))
        processes: dict[str, subprocess.Popen[bytes]] = {}

        def stop(host: str) -> None:
            processes[host].terminate()
            self.assertEqual(processes[host].wait(), 0)

        def launch(program: Path, host: str) -> None:
            file = "old.toml" if program == released else "new.toml"
            processes[host] = start(self, program, "run", file, "--host", host, cwd=folder, stdout=log, stderr=log)

        def fill(prefix: str) -> tuple[int, str]:
            """Writes 3 MB in one command, with alpha as the leader if possible."""
            succeeds(PROGRAM, "group", "transfer", "keeper", "--to", "alpha", "--admin", "127.0.0.1:29301")
            return request("127.0.0.1:29111", "/call/keeper/fill-many", json.dumps([prefix, 30, 100_000]).encode())

        for host in HOSTS:
            launch(released, host)
        for place in range(3):
            wait_until_ready(29301 + place)
        for place, host in enumerate(HOSTS):
            if host == "gamma":
                until("the command is refused because of gamma", lambda: "upgrade gamma" in fill("a")[1])
                self.assertIsNone(call(29113, "keeper/length", "a0"))
            stop(host)
            launch(PROGRAM, host)
            wait_until_ready(29301 + place)
        until("the upgraded hosts accept the command", lambda: fill("a")[0] == 200)
        self.assertEqual(call(29113, "keeper/length", "a29"), 100_000)

    def upgrade(self, release: str, first_port: int, verify: Callable[[], None]) -> None:
        """Runs the release's cluster file, whose ports start at `first_port`. Calls `verify` before the first upgrade and after each one."""
        released = released_program(release)
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "tests/released" / release, folder, dirs_exist_ok=True)
        for packed in folder.glob("components/*.xz"):
            packed.with_suffix("").write_bytes(lzma.decompress(packed.read_bytes()))
        run(released, "certs", "init", "cluster.toml", cwd=folder)
        run(released, "check", "cluster.toml", cwd=folder)
        log = self.enterContext((TARGET / f"upgrade-{release}.log").open("w"))

        def launch(program: Path, host: str) -> subprocess.Popen[bytes]:
            return start(self, program, "run", "cluster.toml", "--host", host, cwd=folder, stdout=log, stderr=log)

        processes = [launch(released, host) for host in HOSTS]
        shops = [f"127.0.0.1:{first_port + place}" for place in range(3)]
        until("all hosts accept orders", lambda: all(map(sells, shops)))
        with Customers(shops) as customers:
            customers.go_on("on the release")
            verify()
            for place, host in enumerate(HOSTS):
                customers.remove(shops[place])
                processes[place].terminate()
                self.assertEqual(processes[place].wait(), 0)
                launch(PROGRAM, host)
                wait_until_ready(first_port + 301 + place)
                customers.add(shops[place])
                customers.go_on(f"after {host} was upgraded")
                verify()
            until("every group has an identity", lambda: have_identities([first_port + 301 + place for place in range(3)]))
