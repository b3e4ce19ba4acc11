"""The two databases that a file runs on: Python's own SQLite, and a database with three replicas."""

import base64
import http.client
import itertools
import json
import re
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from checks import Rows, SqlError, Value

sys.path.append(str(Path(__file__).resolve().parents[1] / "frameworks"))
from harness import HOSTS, Application, until


class Stock:
    """An empty database in Python's SQLite."""

    def __init__(self) -> None:
        self.connection = sqlite3.connect(":memory:", isolation_level=None)

    def close(self) -> None:
        self.connection.close()

    def execute(self, statements: list[str]) -> None:
        for statement in statements:
            self.query(statement)

    def query(self, sql: str) -> Rows:
        try:
            return self.connection.execute(sql).fetchall()
        except sqlite3.Error as error:
            raise SqlError(str(error)) from error


class OutageError(Exception):
    """A host did not run a statement, for a reason other than its SQL."""


class Replicated:
    """A database of a running cluster. Each request goes to the next host, so a query must see a write through another."""

    def __init__(self, name: str, hosts: list[http.client.HTTPConnection]) -> None:
        self.name = name
        self.hosts = itertools.cycle(hosts)
        # A temporary view or trigger lasts for one request, so each request creates the file's again. Keyed by kind and name.
        self.temporary: dict[str, str] = {}

    def execute(self, statements: list[str]) -> None:
        self._post("execute", [*self.temporary.values(), *statements])
        for statement in statements:
            if found := re.match(r"(create temp(?:orary)?|drop) (view|trigger) (?:if (?:not )?exists )?(\w+)", " ".join(statement.lower().split())):
                if found[1] == "drop":
                    self.temporary.pop(f"{found[2]} {found[3]}", None)
                else:
                    self.temporary.setdefault(f"{found[2]} {found[3]}", statement)

    def query(self, sql: str) -> Rows:
        response = self._post("execute" if self.temporary else "query", [*self.temporary.values(), sql])
        return [[_value(value) for value in row] for row in response["results"][-1]["rows"]]

    def is_ready(self) -> bool:
        try:
            return all(self.query("SELECT 1") for _ in HOSTS)
        except OutageError:
            return False

    def _post(self, operation: str, statements: list[str]) -> Any:
        host = next(self.hosts)
        body = json.dumps({"statements": [{"sql": sql, "parameters": []} for sql in statements]})
        # A new connection for each request, because hosts close idle ones.
        with closing(host):
            host.request("POST", f"/v1/databases/{self.name}/{operation}", body, {"content-type": "application/json"})
            response = host.getresponse()
            text = response.read().decode()
        if response.status == 200:
            return json.loads(text)
        if response.status == 409 and "sqlite_name" in (error := json.loads(text)["error"]):
            raise SqlError(error["message"], is_unsupported=error["sqlite_name"] == "SQLITE_AUTH")
        raise OutageError(f"{operation} on port {host.port} returned {response.status}: {text}")


def _value(encoded: Any) -> Value:
    match encoded:
        case {"base64": str(text)}:
            return base64.b64decode(text)
        case {"integer": str(text)}:
            return int(text)
        case {"real": str(text)}:
            return float(text)
        case None | int() | float() | str():
            return encoded
    raise OutageError(f"a result has the unknown value {encoded!r}")


@contextmanager
def cluster(count: int) -> Iterator[list[Replicated]]:
    """Runs three new hosts with `count` empty databases for the duration of the block."""
    application = Application("sqllogictest", hosts=len(HOSTS))
    text = application.read("config/cluster.toml")
    # The generated service would have to be built.
    application.write("config/cluster.toml", text[: text.index("[service.hello]")] + text[text.rindex('[[host]]\nname = "beta"') :])
    names = [f"file-{number}" for number in range(count)]
    application.append("\n".join(f"[database.{name}]\nreplicas = {len(HOSTS)}" for name in names))
    hosts = [http.client.HTTPConnection("127.0.0.1", application.ports[9101 + host], timeout=120) for host in range(len(HOSTS))]
    databases = [Replicated(name, hosts) for name in names]
    with application.running():
        for database in databases:
            until(f"{database.name} serves on every host", database.is_ready)
        yield databases
