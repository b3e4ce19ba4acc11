"""Tests the Debian package on a Debian system with systemd and no compiler."""

import time
import unittest
from pathlib import Path

from customers import Customers, sells
from tools import PROGRAM, ROOT, TARGET, address_of, attempt, package, run, succeeds, until

MACHINE = "bookshop-test-debian"


def shell(command):
    return run("podman", "exec", MACHINE, "sh", "-ec", command)


def until_said(command, expected):
    until(f"{command} prints {expected}", lambda: expected in attempt("podman", "exec", MACHINE, "sh", "-c", command).stdout)


class Debian(unittest.TestCase):
    def setUp(self):
        if not succeeds("podman", "image", "exists", MACHINE):
            # Use this machine's Debian release, because the binary is built for its C library.
            release = run("sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME")
            sources = [it for it in ("/etc/apt/sources.list", "/etc/apt/sources.list.d/debian.sources") if Path(it).exists()]
            run("mmdebstrap", "--variant=apt", "--include=systemd,systemd-sysv,dbus,curl", release, TARGET / "debian.tar", *sources)
            run("podman", "import", TARGET / "debian.tar", MACHINE)
        self.addCleanup(attempt, "podman", "rm", "--force", "--time=0", MACHINE)
        run("podman", "run", "--detach", f"--name={MACHINE}", "--systemd=always", "--cap-add=SYS_ADMIN", MACHINE, "/sbin/init")
        until_said("systemctl show --property=ActiveState multi-user.target", "=active")
        run("podman", "cp", package("*.deb"), f"{MACHINE}:/package.deb")
        shell("dpkg --install /package.deb && useradd --create-home ann")
        self.shop = f"{address_of(MACHINE)}:8080"

    def demo(self, *arguments):
        run("podman", "exec", "--detach", "--user=ann", MACHINE, "bookshop-host", "demo", *arguments)

    def test_a_new_user_buys_a_book_and_tries_the_courses(self):
        began = time.monotonic()
        self.demo("--listen", "0.0.0.0")
        until("a book is sold", lambda: sells(self.shop))
        print(f"the first book after {time.monotonic() - began:.1f} s", flush=True)
        for course, command, expected in [
            ("lab1", "curl localhost:8280/process", '"status":"done"'),
            (
                "sockets",
                "bookshop-host exec --grant tcp:127.0.0.1:12344 ~ann/.local/share/bookshop-host/sockets/socket_client.wasm",
                "Acknowledged: Hello",
            ),
            ("day1", "bookshop-host call --api :7294 network.play 3 7", "Node-1 recovers"),
        ]:
            self.demo("--course", course)
            until_said(command, expected)

    def test_the_service_restarts_without_refusing_anybody_and_is_watched(self):
        self.install_shop_of_one_host()
        self.assertEqual(shell("systemd-analyze verify bookshop-host.service bookshop-host.socket 2>&1"), "")
        shell(r"""cd /etc/systemd/system; mkdir bookshop-host.service.d
            printf '[Service]\nWatchdogSec=4\nTimeoutAbortSec=1\n' > bookshop-host.service.d/impatient.conf
            printf 'APPLICATION=/etc/bookshop-host/bookshop.tar\nOPTIONS=--host alpha\n' > /etc/default/bookshop-host
            systemctl enable --now bookshop-host.socket bookshop-host.service""")
        pid, restarts = (f"systemctl show --value --property={name} bookshop-host" for name in ("MainPID", "NRestarts"))
        self.assertEqual(shell(f"stat --format=%U /proc/$({pid})"), "bookshop-host")
        with Customers([self.shop]) as customers:
            customers.go_on("at first")
            for restart in ("systemctl restart bookshop-host", "bookshop-host restart-host alpha"):
                shell(restart)
                for _ in range(5):
                    customers.go_on(f"after {restart}, for longer than the watchdog timeout")
        self.assertEqual(shell(restarts), "0")
        shell(f"kill -STOP $({pid})")
        until_said(restarts, "1")
        until("the shop accepts orders again", lambda: sells(self.shop))

    def install_shop_of_one_host(self):
        text = (ROOT / "config/local.toml").read_text()
        text = text[: text.index('[[host]]\nname = "beta"')] + text[text.index("\n[service.") :]
        lines = [line for line in text.splitlines() if not line.startswith("hosts = ")]
        file, archive = ROOT / "target/one-host.toml", TARGET / "one-host.tar"
        file.parent.mkdir(exist_ok=True)
        file.write_text("\n".join(lines).replace("127.0.0.1:8080", "0.0.0.0:8080"))
        run(PROGRAM, "pack", file, "--output", archive, cwd=ROOT)
        run("podman", "cp", archive, f"{MACHINE}:/etc/bookshop-host/bookshop.tar")
