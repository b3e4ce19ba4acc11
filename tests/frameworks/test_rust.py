"""Rust services: the templates, the build and the guide."""

import json
import os
import unittest
from unittest import mock

import harness
from harness import Application

TARGET = harness.TOOLS / "rust"
JSON = {"Content-Type": "application/json"}


def setUpModule() -> None:
    """Makes all services share a target directory, so that their dependencies compile once."""
    shared = mock.patch.dict(os.environ, CARGO_TARGET_DIR=str(TARGET), CARGO_PROFILE_DEV_DEBUG="0")
    shared.start()
    unittest.addModuleCleanup(shared.stop)


def add_dependencies(application: Application, *lines: str) -> None:
    application.edit("hello/Cargo.toml", "[dependencies]\n", "\n".join(["[dependencies]", *lines, ""]))


def check_natively(application: Application, tests: int) -> None:
    output = application.shell("cargo test", "hello")
    assert f"ok. {tests} passed" in output and "warning" not in output, output


@harness.slow
class Templates(unittest.TestCase):
    def test_the_default_service_greets_without_a_store(self) -> None:
        application = Application("rust-http", "--lang", "rust")
        self.assertNotIn("stores", application.read("config/cluster.toml"))
        self.assertNotIn("warning", application.cli("build"))
        with application.running():
            for path, name in [("/", "world"), ("/Ann", "Ann"), ("/hello/Ann", "Ann"), ("/hello/", "world"), ("/J%C3%BCri?a=b", "Jüri")]:
                self.assertEqual(application.request(path).text, f"Hello, {name}!\n")
            self.assertEqual(application.request("/Ann", "PUT").status, 405)
            head = application.request("/Ann", "HEAD")
            self.assertEqual((head.status, head.headers.get_all("content-length")), (200, ["12"]))
        check_natively(application, tests=2)

    def test_the_to_do_list_works_at_the_root_and_under_a_prefix(self) -> None:
        application = Application("rust-axum", "--framework", "axum")
        application.cli("new", "second", "--framework", "axum")
        with application.running():
            for base in ["", "/second"]:
                self.assertIn("<h1>To-do list</h1>", application.request(base or "/").text)
                added = application.request(f"{base}/todos", "POST", b'{"title": "Read", "order": 5}', JSON)
                path = f"{base}/todos/{added.json()['id']}"
                self.assertEqual(added.json()["url"], application.url() + path)
                self.assertEqual(added.headers["access-control-allow-origin"], "*")
                changed = application.request(path, "PATCH", b'{"completed": true}', JSON).json()
                self.assertEqual(changed, {**added.json(), "completed": True})
                self.assertEqual(application.request(f"{base}/todos").json(), [changed])
                self.assertEqual(application.request(path, "PATCH", b"{", JSON).status, 400)
                application.request(f"{base}/todos", "DELETE")
                self.assertEqual(application.request(path).status, 404)
        check_natively(application, tests=3)
        # The host's rules for clippy do not apply to a service.
        application.write("hello/clippy.toml", "")
        application.shell("cargo fmt --all --check", "hello")
        for target in ["--all-targets", "--release --target wasm32-wasip2"]:
            application.shell(f"cargo clippy --workspace {target} -- --deny warnings", "hello")

    def test_a_quick_start_application_shares_a_store_on_three_hosts(self) -> None:
        application = Application("rust-quickstart", "--lang", "rust", hosts=3)
        application.cli("build")
        application.copy("rust/quickstart")
        add_dependencies(application, 'heck = "0.5"')
        application.configure('stores = { default = "members" }')
        application.append("[store.members]\nreplicas = 3")
        with application.running():
            for host in range(3):
                response = application.request("/users", "POST", json.dumps({"username": "ann_lee"}).encode(), JSON, host)
                self.assertEqual((response.status, response.json()), (201, {"id": host + 1, "username": "Ann Lee"}))

    def test_the_guide(self) -> None:
        harness.run_guide("docs/languages/rust.md")


@harness.slow
class Build(unittest.TestCase):
    def test_a_dependency_that_cannot_run_is_named_before_compilation(self) -> None:
        application = Application("rust-refused", "--lang", "rust")
        manifest = application.read("hello/Cargo.toml")

        def check(old: str, new: str, *expected: str) -> None:
            # The manifest is as an editor on Windows might save it.
            application.write("hello/Cargo.toml", "\ufeff" + manifest.replace(old, new).replace("\n", "\r\n"))
            output = application.cli("build", succeeds=False)
            self.assertEqual(output.count("cannot run in a service"), 1, output)
            self.assertNotIn("Compiling", output)
            for text in expected:
                self.assertIn(text, output)

        last = 'serde_json = "1"'
        check("default-features = false, ", "", "axum's feature", "default-features = false")
        check('"rt",', '"rt-multi-thread",', 'tokio\'s feature "rt-multi-thread"', "one thread", "use only the features")
        check('"rt",', '"net",', 'tokio\'s feature "net"')
        check(last, f'{last}\ntower-http = {{ version = "0.7", features = ["fs"] }}', "needed by tower-http")
        check(last, f'{last}\nreqwest = "0.13"', "bookshop::http")
        check(last, f'{last}\nzstd = "0.13"', "zstd-sys", "C code", "needed by zstd")

    def test_a_service_without_a_handler_is_named(self) -> None:
        application = Application("rust-no-handler", "--lang", "rust")
        application.edit("hello/src/lib.rs", "bookshop::serve!(app());", "")
        self.assertIn("add bookshop::serve!", application.cli("build", succeeds=False))

    def test_a_missing_target_is_added(self) -> None:
        application = Application("rust-target", "--lang", "rust")
        application.write("tools/rustc", "#!/bin/sh\necho missing\n")
        application.write("tools/rustup", '#!/bin/sh\necho "rustup $*"\nexit 1\n')
        output = application.shell('chmod +x ../tools/*; PATH="$PWD/../tools:$PATH" sh bookshop/build.sh install', "hello", succeeds=False)
        self.assertIn("rustup target add wasm32-wasip2", output)
        self.assertIn("Rust lacks the target", output)
