"""`bookshop.sql` and SQLAlchemy in a component, on three hosts."""

import json
import os
import signal
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
from sql_support import add_database

REQUIREMENTS = "flask==3.1.3\nflask-sqlalchemy==3.1.1\nsqlalchemy==2.1.10\n"
CREATES_TABLES = """
from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask(__name__)
app.config["SQLALCHEMY_DATABASE_URI"] = "sqlite+bookshop:///default"
db = SQLAlchemy(app)


class Visit(db.Model):
    id = db.Column(db.Integer, primary_key=True)


with app.app_context():
    db.create_all()


@app.get("/")
def visit():
    db.session.add(Visit())
    db.session.commit()
    return str(Visit.query.count())
"""


@harness.slow
class WithoutMigrations(unittest.TestCase):
    def test_a_module_creates_its_tables_during_its_import(self) -> None:
        app = harness.Application("sql-python-import", "--lang", "python")
        app.write("hello/requirements.txt", REQUIREMENTS.replace("2.1.10", "2.0.59"))
        app.write("hello/service.py", CREATES_TABLES)
        app.configure('databases = { default = "visits" }')
        app.append("[database.visits]\nreplicas = 1")
        with app.running():
            self.assertIn("uses the network or the host", app.output())
            self.assertEqual([app.request("/").text for _ in range(4)], ["1", "2", "3", "4"])


@harness.slow
class SqlAlchemy(unittest.TestCase):
    app: harness.Application
    halfway: socket.socket

    @classmethod
    def setUpClass(cls) -> None:
        app = cls.app = harness.Application("sql-python", "--lang", "python", hosts=3)
        add_database(app, replicas=3)
        app.copy("python/sql")
        app.write("hello/requirements.txt", REQUIREMENTS)
        # A transfer calls this server between its two updates, and waits there while the test kills the leader.
        cls.halfway = cls.enterClassContext(socket.create_server(("127.0.0.1", 0)))
        cls.halfway.settimeout(60)
        app.configure(f'grants = ["http:127.0.0.1:{cls.halfway.getsockname()[1]}"]\nlimits = {{ time = "60s" }}')
        app.append('limits = { transaction = "60s" }')
        cls.enterClassContext(app.running())

    def status(self, field: str, host: int = 0) -> str:
        return self.app.cli("status", "--admin", f"127.0.0.1:{self.app.ports[9101 + host]}", "--field", field).strip()

    def test_the_checks_pass(self) -> None:
        names = self.app.request("/checks").json()
        self.assertIn("a_savepoint_contains_an_integrity_error", names)
        for index, name in enumerate(names):
            with self.subTest(name):
                result = self.app.request(f"/checks/{name}", "POST", host=index % 3).text
                self.assertTrue(result == "passed", result)

    def test_the_checks_pass_natively(self) -> None:
        self.assertIn("OK", self.app.shell(".venv/bin/python -m unittest", "hello"))

    def test_a_kept_connection_starts_each_request_without_a_transaction(self) -> None:
        def run(*statements: str) -> Any:
            return self.app.request("/kept", "POST", json.dumps(statements).encode(), {"Content-Type": "application/json"}).json()

        # More rounds than the host has instances.
        for count in range(1, 6):
            run("INSERT INTO books (title) VALUES ('kept and forgotten')")
            run(f"INSERT INTO books (title) VALUES ('kept {count}')", "COMMIT")
            self.assertEqual(run("SELECT count(*) FROM books WHERE title LIKE 'kept%'"), [[[count]]])
        harness.until("the log warns", lambda: "uncommitted changes to the database default" in self.app.output())

    def test_an_unknown_database_names_the_setting(self) -> None:
        self.assertIn("databases", self.app.request("/other/absent", "POST").text)

    def test_a_traceback_shows_the_lines_of_a_compressed_source(self) -> None:
        self.assertRegex(self.app.request("/traceback").text, r"session.py\", line \d+, in get_one\n +raise ")

    def test_the_leader_dies_in_the_middle_of_a_transfer(self) -> None:
        app = self.app
        self.assertEqual(app.request("/transfer/10", "POST").text, "transferred")
        leader = self.status("groups.bank.leader")
        survivors = [index for index, name in enumerate(harness.HOSTS) if name != leader]
        self.assertEqual(len(survivors), 2, leader)
        with ThreadPoolExecutor() as pool:
            path = f"/transfer/25?halfway=http://127.0.0.1:{self.halfway.getsockname()[1]}/"
            interrupted = pool.submit(app.request, path, "POST", host=survivors[0])
            with self.halfway.accept()[0] as waiting:
                waiting.recv(4096)
                self.assertEqual(app.request("/bank", host=survivors[1]).json(), {"Ann": 90, "Bob": 110, "transfers": [10]})
                os.kill(int(self.status(f"hosts.{leader}.pid")), signal.SIGKILL)
                waiting.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")
                response = interrupted.result()
        self.assertEqual((response.status, response.json()["can_retry"]), (503, True), response.text)
        self.assertEqual(app.request("/bank", host=survivors[1]).json(), {"Ann": 90, "Bob": 110, "transfers": [10]})
        self.assertEqual(app.request("/transfer/25", "POST", host=survivors[0]).text, "transferred")
        # `run` restarts the dead host.
        expected = {"Ann": 65, "Bob": 135, "transfers": [10, 25]}
        for host in range(3):
            harness.until("every host serves", lambda host=host: app.request("/bank", host=host).status == 200)
            self.assertEqual(app.request("/bank", host=host).json(), expected)
