"""Package locations, and helpers that run commands and wait for conditions."""

import os
import subprocess
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
PROGRAM = TARGET / "dist/bookshop-host"
# Allows for a first start, which compiles the components on five hosts concurrently.
PATIENCE_S = 180

os.environ.setdefault("CONTAINERS_CONF", str(HERE / "containers.conf"))


def attempt(*command, **options):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, **options)


def succeeds(*command, **options):
    return attempt(*command, **options).returncode == 0


def run(*command, **options):
    """Runs a command and returns its output. Fails with that output if the command fails."""
    done = attempt(*command, **options)
    assert done.returncode == 0, f"{done.args}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def start(test, *command, **options):
    """Starts a process that is stopped when the test ends."""
    process = subprocess.Popen([str(word) for word in command], **options)
    test.addCleanup(process.wait)
    test.addCleanup(process.terminate)
    return process


def until(what, condition):
    deadline = time.monotonic() + PATIENCE_S
    while not (found := condition()):
        assert time.monotonic() < deadline, f"not within {PATIENCE_S} s: {what}"
        time.sleep(0.1)
    return found


def package(pattern):
    [found] = PROGRAM.parent.glob(pattern)
    return found


def load_image():
    """Loads the image and returns its name."""
    return run("podman", "load", "--quiet", "--input", package("*-image.tar")).split()[-1]


def address_of(container):
    return run("podman", "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", container)
