"""`demo --example conduit`, also while the database's leader is killed.

With `REALWORLD_SUITE` naming a clone of https://github.com/gothinkster/realworld, its Postman collection runs too.
"""

import json
import os
import shutil
import signal
import socket
import stat
import subprocess
import threading
import unittest
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import harness

SUITE = os.environ.get("REALWORLD_SUITE", "")
SOURCES = harness.REPOSITORY / "components/examples/conduit"
NEWMAN = harness.TOOLS / "newman"
KILLS_MIN, KILLS_MAX = 4, 40


def consecutive_ports(count: int) -> int | None:
    """Returns the first of `count` free ports, or nothing if this attempt found one taken."""
    (first,) = harness.free_ports(1)
    with ExitStack() as probes:
        try:
            for port in range(first, first + count):
                probes.enter_context(socket.socket()).bind(("127.0.0.1", port))
        except OSError:
            return None
    return first


def demo(name: str) -> tuple[harness.Application, list[str]]:
    """Returns an emptied directory with the ports that `demo` will use, and the arguments for that."""
    app = harness.Application(name, "--lang", "javascript")
    for generated in ("config", "hello"):
        shutil.rmtree(app.root / generated)
    first = harness.until("twelve ports are free", lambda: consecutive_ports(12))
    app.ports = {port + host: first + 3 * kind + host for kind, port in enumerate(harness.PORTS) for host in range(3)}
    app.environment["BOOKSHOP_ADMIN"] = f"127.0.0.1:{app.ports[9101]}"
    return app, ["demo", "--example=conduit", f"--port={first}", f"--data={app.root}"]


@harness.slow
class WithoutNode(unittest.TestCase):
    def test_the_demo_says_what_to_install(self) -> None:
        app, arguments = demo("conduit-without-node")
        (app.root / "bin").mkdir()
        (app.root / "bin/sh").symlink_to("/bin/sh")
        app.environment["PATH"] = str(app.root / "bin")
        self.assertIn("node is missing; on Debian or Ubuntu: apt-get install nodejs npm", app.cli(*arguments, succeeds=False))
        key = app.read("secrets/token-key")
        app.cli(*arguments, succeeds=False)
        self.assertEqual((len(key), app.read("secrets/token-key")), (64, key))
        self.assertEqual(stat.S_IMODE((app.root / "secrets/token-key").stat().st_mode), 0o600)
        for path in subprocess.check_output(["git", "ls-files", "api", "README.md"], cwd=SOURCES, text=True).split():
            self.assertEqual(app.read(path), (SOURCES / path).read_text(), path)


@harness.slow
class Conduit(unittest.TestCase):
    app: harness.Application

    @classmethod
    def setUpClass(cls) -> None:
        cls.app, arguments = demo("conduit")
        cls.enterClassContext(cls.app.running(*arguments))

    def send(self, status: int, method: str, path: str, token: str = "", body: object = None, host: int = 0) -> Any:
        headers = {"Authorization": f"Token {token}"} if token else {}
        response = self.app.request(f"/api{path}", method, None if body is None else json.dumps(body).encode(), headers, host)
        self.assertEqual(response.status, status, f"{response.text}\n{self.app.output()[-3000:]}")
        return response.body and response.json()

    def register(self, name: str) -> str:
        account = {"username": name, "email": f"{name}@example.com", "password": "long enough"}
        return str(self.send(201, "POST", "/users", body={"user": account})["user"]["token"])

    def publish(self, token: str, title: str) -> str:
        article = {"title": title, "description": "About", "body": "Tšehhov 📚", "tagList": ["b", "a"]}
        return "/articles/" + str(self.send(201, "POST", "/articles", token, {"article": article})["article"]["slug"])

    def kill_leader(self, index: int) -> None:
        """Makes a host the leader, kills it, and waits until the launcher has restarted it."""
        app, host = self.app, harness.HOSTS[index]

        def lead() -> bool:
            app.cli("group", "transfer", "conduit", "--to", host, succeeds=None)
            return app.cli("status", "--field", "groups.conduit.leader", succeeds=None).strip() == host

        harness.until(f"{host} leads", lead)
        os.kill(int(app.cli("status", "--field", f"hosts.{host}.pid")), signal.SIGKILL)
        harness.until(f"{host} is back", lambda: app.request("/api/tags", host=index).status == 200)

    def while_leaders_die(self, work: Callable[[], object], is_enough: Callable[[int], bool]) -> int:
        """Repeats `work`, and returns how often it ran. The kills spare alpha, and last until `is_enough` accepts that count."""
        runs: list[object] = []
        done = threading.Event()

        def repeat() -> None:
            while not done.is_set():
                runs.append(work())

        with ThreadPoolExecutor() as pool:
            worker = pool.submit(repeat)
            try:
                kills = 0
                while not worker.done() and (kills < KILLS_MIN or not is_enough(len(runs))):
                    self.assertLess(kills, KILLS_MAX)
                    self.kill_leader(1 + kills % 2)
                    kills += 1
            finally:
                done.set()
            worker.result()
        return len(runs)

    def test_the_api_through_every_host(self) -> None:
        ann, bob = self.register("ann"), self.register("bob")
        self.assertIn("$argon2id$", self.app.cli("sql", "conduit", "SELECT password_hash FROM users WHERE username = 'ann'"))
        for status, password in [(200, "long enough"), (401, "wrong")]:
            self.send(status, "POST", "/users/login", body={"user": {"email": "ANN@example.com", "password": password}}, host=1)
        self.send(401, "GET", "/user", ann.rpartition(".")[0] + "." + bob.rpartition(".")[2])
        self.send(422, "PUT", "/user", bob, {"user": {"username": "ann"}})
        self.send(422, "PUT", "/user", bob, {"user": {"image": "javascript:alert(1)"}})
        self.send(200, "PUT", "/user", ann, {"user": {"image": "https://example.com/ann.png"}})
        emma = self.publish(ann, "Emma")
        self.send(200, "POST", "/profiles/ann/follow", bob, host=1)
        self.send(200, "POST", f"{emma}/favorite", bob, host=2)
        self.send(200, "POST", f"{emma}/comments", bob, {"comment": {"body": "Good"}}, host=1)
        (listed,) = self.send(200, "GET", "/articles/feed", bob, host=2)["articles"]
        self.assertEqual([listed[key] for key in ("title", "tagList", "favorited", "favoritesCount")], ["Emma", ["a", "b"], True, 1])
        self.assertEqual(self.send(200, "GET", emma)["article"]["body"], "Tšehhov 📚")
        self.assertEqual([it["author"]["username"] for it in self.send(200, "GET", f"{emma}/comments")["comments"]], ["bob"])
        self.send(403, "DELETE", emma, bob)
        self.send(204, "DELETE", emma, ann)
        self.send(404, "GET", f"{emma}/comments", host=1)

    def test_each_article_is_stored_once_and_whole_while_leaders_die(self) -> None:
        token = self.register("cy")
        start = len(self.app.output())
        published = self.while_leaders_die(lambda: self.publish(token, "Odes"), lambda _: "repeating a transaction" in self.app.output()[start:])
        self.assertEqual(self.send(200, "GET", "/articles?author=cy")["articlesCount"], published)
        for tag in ("a", "b"):
            self.assertEqual(self.send(200, "GET", f"/articles?author=cy&tag={tag}", host=2)["articlesCount"], published)

    @unittest.skipUnless(SUITE, "REALWORLD_SUITE is not set")
    def test_the_postman_collection(self) -> None:
        self.app.shell(f"npm install --prefix '{NEWMAN}' --ignore-scripts --no-audit --no-fund --prefer-offline newman@6.2.2")
        collection = Path(SUITE).resolve() / "api/Conduit.postman_collection.json"

        def run() -> None:
            name = uuid.uuid4().hex
            variables = {"APIURL": f"{self.app.url()}/api", "USERNAME": name, "EMAIL": f"{name}@example.com", "PASSWORD": "long-enough"}
            options = " ".join(f"--global-var {key}={value}" for key, value in variables.items())
            output = self.app.shell(f"'{NEWMAN}/node_modules/.bin/newman' run '{collection}' {options}")
            self.assertRegex(output, r"assertions +│ +[1-9]\d\d+ +│ +0 ")
            # The collection does not check every status.
            self.assertNotRegex(output, r"\[[45]\d\d ")

        run()
        self.while_leaders_die(run, lambda runs: runs >= 2)
