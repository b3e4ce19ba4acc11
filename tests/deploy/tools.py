"""Where the packages are, and how the tests run commands and wait."""

import os
import subprocess
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
PROGRAM = TARGET / "dist/bookshop-host"
# A first start compiles the components, on five hosts at once.
PATIENCE_S = 180

os.environ.setdefault("CONTAINERS_CONF", str(HERE / "containers.conf"))


def attempt(*command, **options):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, **options)


def succeeds(*command, **options):
    return attempt(*command, **options).returncode == 0


def run(*command, **options):
    """Returns what it prints, and fails with that if it does."""
    done = attempt(*command, **options)
    assert done.returncode == 0, f"{done.args}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def start(test, *command, **options):
    """A process that ends with the test."""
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
    """Returns its name."""
    return run("podman", "load", "--quiet", "--input", package("*-image.tar")).split()[-1]


def address_of(container):
    return run("podman", "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", container)
