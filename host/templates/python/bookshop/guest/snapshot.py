"""Brings the interpreter into the state in which every instance starts. It runs once, inside componentize-py.

`builder/component.py` leaves its instructions in `plan.json`, and reads the outcome from `report.json`.
"""

import gc
import io
import json
import os
import py_compile
import sys
import warnings
from contextlib import suppress
from pathlib import Path
from typing import Any

import componentize_py_runtime
from wit_world import exports

from ..checks import contract, imports, tripwires
from . import handover, heap, loaders, patches, warm
from .application import Exported, HttpHandler

# componentize-py names its mounts by number. Files have the same paths at run time, because modules remember theirs.
ROOT = Path("/0")
APP = ROOT / "app"
PACKAGES = ROOT / "site-packages"
STANDARD = Path("/python")
# These need a screen, a terminal or native code, or only serve to develop Python itself.
OMITTED = {"_pyrepl", "ctypes", "curses", "ensurepip", "idlelib", "pydoc_data", "site-packages", "test", "tkinter", "turtle", "turtledemo", "venv"}


def prepare() -> dict[str, object]:
    """Returns the implementation of each exported interface, by the name of its class in the bindings."""
    plan = json.loads((ROOT / "plan.json").read_text())
    sys.dont_write_bytecode = True
    _compile_standard_library()
    _compile(PACKAGES, py_compile.PycInvalidationMode.UNCHECKED_HASH)
    # `dev` replaces the sources but keeps this bytecode, so it is checked against them.
    _compile(APP, py_compile.PycInvalidationMode.CHECKED_HASH)
    handover.install()
    loaders.install()
    patches.install(str(PACKAGES))
    sys.path[:] = [str(APP), str(STANDARD), str(PACKAGES), "/world", "/bundled"]
    sys.meta_path.append(native := imports.NativeModules(plan["native"]))
    os.chdir(APP)

    names = [name for name, it in vars(exports).items() if isinstance(it, type) and it.__module__ == exports.__name__]
    http = HttpHandler()
    implementations: dict[str, Any] = {name: http if name == "IncomingHandler" else Exported(name) for name in names}
    report: dict[str, Any] = {}
    try:
        found = imports.scan(APP, plan["roots"])
        with tripwires.armed(APP, [(componentize_py_runtime, "call_import")]) as touches:
            native.check(plan["must_load"])
            imports.preload(found)
            warm.packages()
            if plan["is_eager"]:
                with tripwires.tolerating(touches):
                    _load(implementations)
                touches += found.touches + _open_files()
        report = {"touches": touches, "imports": found.external, "warnings": found.warnings, "available": _available()}
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the build prints it
        report = {"error": contract.explain(error, APP)}
    (ROOT / "report.json").write_text(json.dumps(report))
    if report.get("error") or report["touches"]:
        raise SystemError("this state must not become the snapshot")

    sys.path_importer_cache.clear()
    del sys.path[-2:]
    handover.finish_with(lambda: heap.settle(ROOT / "objects"))
    return implementations


def _load(implementations: dict[str, Any]) -> None:
    for it in implementations.values():
        it.load() if isinstance(it, HttpHandler) else it._load()
    # The throwaway applications must be gone before the search for the user's.
    gc.collect()
    warm.application()


def _open_files() -> list[str]:
    """A file descriptor does not survive the snapshot."""
    gc.collect()
    return [f"{it.name} stays open" for it in gc.get_objects() if type(it) is io.FileIO and not it.closed and it.fileno() > 2]


def _available() -> list[str]:
    """Lists the standard modules that `dev` can add without a check in WebAssembly."""
    absent = OMITTED | {"bz2", "compression", "lzma", "multiprocessing", "pty", "tty"}
    return sorted({*sys.builtin_module_names, *(it.stem for it in (ROOT / "python").iterdir())} - absent)


def _compile_standard_library() -> None:
    """Writes the bytecode that the component embeds. Compiling a module on its first import would exceed `limits.cpu`."""
    target, partial = ROOT / "python", ROOT / "python.partial"
    if target.exists():
        return
    for directory, directories, files in STANDARD.walk():
        directories[:] = [it for it in directories if it not in OMITTED and it.isidentifier() and it != "__pycache__"]
        for source in (directory / it for it in files if it.endswith(".py") and it[:-3] not in OMITTED):
            _compile_file(source, (partial / source.relative_to(STANDARD)).with_suffix(".pyc"), py_compile.PycInvalidationMode.UNCHECKED_HASH)
    partial.rename(target)


def _compile(root: Path, mode: py_compile.PycInvalidationMode) -> None:
    for source in list(root.rglob("*.py")):
        target = source.parent / "__pycache__" / f"{source.stem}.{sys.implementation.cache_tag}.pyc"
        if not target.exists():
            _compile_file(source, target, mode)


def _compile_file(source: Path, target: Path, mode: py_compile.PycInvalidationMode) -> None:
    # SQLAlchemy supports `python -OO`, and its docstrings would take several MiB of the component.
    optimize = 2 if source.is_relative_to(PACKAGES / "sqlalchemy") else 0
    # A file that does not compile is an error only if something imports it.
    with suppress(py_compile.PyCompileError), warnings.catch_warnings(action="ignore"):
        py_compile.compile(str(source), str(target), doraise=True, optimize=optimize, invalidation_mode=mode)
