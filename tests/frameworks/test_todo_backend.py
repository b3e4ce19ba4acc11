"""Runs the public Todo-Backend suite against each `--framework` application, on three hosts.

`TODO_BACKEND_SUITE` names a clone of https://github.com/TodoBackend/todo-backend-js-spec.
"""

import os
import shutil
import unittest

import harness

SUITE = os.environ.get("TODO_BACKEND_SUITE")


@harness.slow
@unittest.skipUnless(SUITE, "TODO_BACKEND_SUITE is not set")
class TodoBackend(unittest.TestCase):
    def check(self, framework):
        application = harness.Application(f"todo-{framework}", "--framework", framework, hosts=3)
        application.edit("config/cluster.toml", "replicas = 1", "replicas = 3")
        application.environment["CHROMIUM"] = shutil.which("chromium") or "chromium"
        runner = harness.REPOSITORY / "tests/browser/todo-backend.js"
        screenshot = harness.REPOSITORY / f"target/screenshots/todo-{framework}.png"
        output = application.cli("test", "--", "sh", "-c", 'node "$0" "$1" "$BOOKSHOP_URL" "$2"', str(runner), SUITE, str(screenshot))
        self.assertIn("16 of 16 passed", output)

    def test_axum(self):
        self.check("axum")

    def test_fastapi(self):
        self.check("fastapi")

    def test_flask(self):
        self.check("flask")

    def test_hono(self):
        self.check("hono")
