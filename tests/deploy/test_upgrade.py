"""Hosts of the last release and of this checkout serve together, while one after another gets the new program."""

import shutil
import tempfile
import unittest
from pathlib import Path

from customers import Customers, request, sells
from tools import PROGRAM, ROOT, TARGET, run, start, until

RELEASE = "f895dda"
HOSTS = ["alpha", "beta", "gamma"]


def released_program():
    folder = TARGET / RELEASE
    program = folder / "target/release/bookshop-host"
    if not program.exists():
        folder.mkdir(exist_ok=True)
        run("git", "archive", "--output", folder / "sources.tar", RELEASE, cwd=ROOT)
        run("tar", "--extract", "--file", "sources.tar", cwd=folder)
        quickly = [f"--config=profile.release.{setting}" for setting in ("opt-level=0", "debug=false")]
        run("cargo", "build", "--release", "--locked", "--target-dir", "target", *quickly, cwd=folder)
    return program


class Upgrade(unittest.TestCase):
    def test_no_order_fails_during_a_rolling_upgrade(self):
        released = released_program()
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "tests/released" / RELEASE, folder, dirs_exist_ok=True)
        run(released, "certs", "init", "cluster.toml", cwd=folder)
        run(released, "check", "cluster.toml", cwd=folder)
        log = self.enterContext((TARGET / "upgrade.log").open("w"))

        def launch(program, host):
            return start(self, program, "run", "cluster.toml", "--host", host, cwd=folder, stdout=log, stderr=log)

        processes = [launch(released, host) for host in HOSTS]
        shops = [f"127.0.0.1:{27000 + place}" for place in range(3)]
        until("all sell", lambda: all(map(sells, shops)))
        with Customers(shops) as customers:
            customers.go_on("on the release")
            for place, host in enumerate(HOSTS):
                customers.remove(shops[place])
                processes[place].terminate()
                self.assertEqual(processes[place].wait(), 0)
                launch(PROGRAM, host)
                until(f"{host} is ready", lambda place=place: request(f"127.0.0.1:{27301 + place}", "/readyz")[0] == 200)
                customers.add(shops[place])
                customers.go_on(f"after {host} was upgraded")
