"""Builds `service.wasm`: a snapshot of the interpreter, followed by the files that it reads at run time.

The snapshot has the dependencies loaded. It has the user's modules too, unless they need run-time values or `dev` runs.
Without them, each instance imports those modules from the embedded files, so `dev` can reuse the snapshot after an edit.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from . import files, immortal, leak
from .environment import COMPONENTIZE, GUEST, HERE, PACKAGES, PYTHON, SURVEY, VENV, WIT, Failure, digest, packages_digest

OUTPUT = Path("service.wasm")
APP = GUEST / "app"
LIBRARY = GUEST / "bookshop"
SNAPSHOT = VENV / "snapshot.wasm"
# What `dev` reuses: a component without the service's own files, and a description of it.
BASE = VENV / "dev-base.wasm"
BASE_RECORD = VENV / "dev-base.json"


def build(is_dev: bool) -> None:
    if not SURVEY.is_file():
        raise Failure("the packages are not installed; run python3 bookshop/build.py install")
    sources = list(files.sources())
    files.stage(sources, APP, keeps_bytecode=is_dev)
    if is_dev:
        _build_for_dev(sources)
        return
    _warn(json.loads(SURVEY.read_text()))
    report = _take_snapshot(is_eager=True)
    if report["touches"]:
        print(f"note: {report['touches'][0]} during its import, so each new instance imports the service's modules", file=sys.stderr)
        files.stage(sources, APP)
        report = _take_snapshot(is_eager=False)
    _warn(report)
    # The import may have written files.
    files.stage(sources, APP, keeps_bytecode=True)
    files.write_atomically(OUTPUT, _with_dependencies(), files.sections(APP, "/0/app"))


def _build_for_dev(sources: list[Path]) -> None:
    own = files.sections(APP, "/0/app")
    key = digest([*_library(), *WIT.rglob("*.wit")], packages_digest())
    base = json.loads(BASE_RECORD.read_text()) if BASE_RECORD.is_file() and BASE.is_file() else {}
    imports = _probe()
    # A new package must join the snapshot, because importing it for each request would take too long.
    if base.get("key") != key or any(it not in base["imports"] and it.partition(".")[0] not in base["available"] for it in imports):
        BASE_RECORD.unlink(missing_ok=True)
        files.stage(sources, APP)
        _warn(json.loads(SURVEY.read_text()))
        report = _take_snapshot(is_eager=False)
        _warn(report)
        files.write_atomically(BASE, _with_dependencies())
        BASE_RECORD.write_text(json.dumps({**report, "key": key}))
        own = files.sections(APP, "/0/app")
    files.write_atomically(OUTPUT, BASE.read_bytes(), own)


def _probe() -> list[str]:
    """Imports the service natively to find errors within a second. Returns the names of the modules that it depends on."""
    result = VENV / "probe.json"
    result.unlink(missing_ok=True)
    command = [os.path.abspath(PYTHON), "-I", str(HERE / "probe.py"), str(result.resolve()), *_roots()]
    # The component does not see this machine's variables either.
    ended = subprocess.run(command, cwd=APP, env={}, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    return _outcome(result, ended)["imports"]


def _roots() -> list[str]:
    """Returns the modules that implement the world's exports."""
    exports = (VENV / "bindings/wit_world/exports/__init__.py").read_text("utf-8")
    return sorted({"service" if name == "IncomingHandler" else "app" for name in re.findall(r"^class (\w+)\(Protocol\)", exports, re.MULTILINE)})


def _library() -> list[Path]:
    return [it for it in Path("bookshop").rglob("*.py") if it.parts[1] != "generated"]


def _take_snapshot(is_eager: bool) -> dict[str, Any]:
    """Runs `guest/snapshot.py` in componentize-py, and returns its report. There is no snapshot if the report has `touches`."""
    shutil.rmtree(LIBRARY, ignore_errors=True)
    shutil.copytree("bookshop", LIBRARY, ignore=shutil.ignore_patterns("__pycache__", "build*", "generated", "wit"))
    survey, result = json.loads(SURVEY.read_text()), GUEST / "report.json"
    (GUEST / "plan.json").write_text(json.dumps({**survey, "roots": _roots(), "is_eager": is_eager}))
    result.unlink(missing_ok=True)
    # componentize-py adds the packages of `VIRTUAL_ENV` to the path, or else those of the machine.
    empty = VENV / "empty"
    (empty / "lib/python/site-packages").mkdir(parents=True, exist_ok=True)
    command = [*COMPONENTIZE, "componentize", "--python-path", str(GUEST), "bookshop.guest.entry", "--output", str(SNAPSHOT)]
    ended = subprocess.run(command, env={**os.environ, "VIRTUAL_ENV": str(empty)}, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    report = _outcome(result, ended)
    if ended.returncode != 0 and not report["touches"]:
        raise Failure(f"componentize-py failed\n{ended.stderr.decode(errors='replace')}")
    return report


def _outcome(result: Path, ended: "subprocess.CompletedProcess[bytes]") -> dict[str, Any]:
    if not result.is_file():
        raise Failure(f"the service cannot be imported\n{(ended.stdout + ended.stderr).decode(errors='replace')}")
    report: dict[str, Any] = json.loads(result.read_text())
    if "error" in report:
        raise Failure(report["error"])
    return report


def _warn(report: dict[str, Any]) -> None:
    for warning in report["warnings"]:
        print(f"warning: {warning}", file=sys.stderr, flush=True)


def _with_dependencies() -> bytes:
    snapshot = immortal.mark(leak.repair(SNAPSHOT.read_bytes()), (GUEST / "objects").read_bytes())
    SNAPSHOT.unlink()
    packages = files.sections(PACKAGES, "/0/site-packages", compresses_sources=True)
    return b"".join([snapshot, files.sections(GUEST / "python", "/python"), packages, files.sections(LIBRARY, "/0/bookshop")])
