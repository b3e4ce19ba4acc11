"""Runs config/compose.yaml as its header comment describes."""

import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from customers import Customers, sells
from tools import PROGRAM, ROOT, load_image, run, until


class Compose(unittest.TestCase):
    def test_orders_go_on_while_a_container_is_stopped(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        # A file packed into a private directory is private, and the containers run as another user.
        folder.chmod(0o755)
        file = shutil.copy(ROOT / "config/compose.yaml", folder)
        load_image()
        self.keep_names_alive()
        run(PROGRAM, "pack", "config/cluster.toml", "--machines", "alpha,beta,gamma", "--output", folder / "bookshop.tar", cwd=ROOT)
        compose = [Path(sys.executable).with_name("podman-compose"), "--project-name", "bookshop-test", "--file", file]
        self.addCleanup(run, *compose, "down", "--volumes")
        run(*compose, "up", "--detach", timeout=180)
        alpha, beta, gamma = (f"127.0.0.1:{port}" for port in (8080, 8081, 8082))
        until("all hosts accept orders", lambda: all(map(sells, [alpha, beta, gamma])))
        with Customers([alpha, gamma]) as customers:
            run(*compose, "stop", "beta")
            customers.go_on("without beta")

    def keep_names_alive(self):
        """Podman's DNS server exits with the last container, here `certificates`, and misses
        containers that start at that moment.
        """
        name = "bookshop-test-names"
        run("podman", "network", "create", name)
        self.addCleanup(run, "podman", "network", "rm", "--force", name)
        run("podman", "pod", "create", "--network", name, name)
        run("podman", "pod", "start", name)
