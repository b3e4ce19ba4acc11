"""Builds and calls a project made with cargo-component, as the Rust guide describes it."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

import harness

VERSION = "0.21.1"
TOOL = harness.TOOLS / f"cargo-component-{VERSION}"


def install() -> None:
    """cargo-component is published only as source. Without optimisation it compiles several times faster."""
    if not (TOOL / "bin/cargo-component").exists():
        command = ["cargo", "install", f"cargo-component@{VERSION}", "--locked", "--debug", "--root", str(TOOL)]
        subprocess.run(command, env={**os.environ, "CARGO_PROFILE_DEV_DEBUG": "0"}, check=True)


@harness.slow
class CargoComponent(unittest.TestCase):
    def test_a_project_builds_and_answers(self) -> None:
        install()
        guide = (harness.REPOSITORY / "docs/languages/rust.md").read_text().partition("## Projects made with cargo-component")[2]
        world, code, section = re.findall(r"^```\w+\n(.*?)^```$", guide, re.MULTILINE | re.DOTALL)
        application = harness.Application("rust-cargo-component", "--lang", "rust", "--export", "greeter")
        application.environment["PATH"] += os.pathsep + str(TOOL / "bin")
        # Inside the repository, cargo would add the project to the repository's workspace.
        with tempfile.TemporaryDirectory() as outside:
            application.shell("cargo component new --lib --vcs none prices", outside)
            shutil.copytree(f"{outside}/prices", application.root / "prices", dirs_exist_ok=True)
        application.write("prices/Cargo.toml", application.read("prices/Cargo.toml") + "\n[workspace]\n")
        application.write("prices/wit/world.wit", world)
        application.write("prices/src/lib.rs", code)
        hosts = application.read("config/cluster.toml").partition("[service.greeter]")[0]
        application.write("config/cluster.toml", hosts + section)
        with application.running():
            self.assertEqual(application.cli("call", "--api", f":{application.ports[7201]}", "prices.total", "[250, 145]").strip(), "395")
