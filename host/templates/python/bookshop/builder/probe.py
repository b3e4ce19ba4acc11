"""Imports the service with this machine's Python and the fakes, so that an edit with an error fails the `dev` build.

It runs in a copy of the service's files. The arguments are the file for the outcome, and the modules to import.
"""

import importlib
import json
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import Any


def _refuse_thread(thread: object) -> None:
    raise RuntimeError("can't start new thread")


def probe(root: Path, modules: list[str]) -> dict[str, Any]:
    from bookshop import _memory
    from bookshop.checks import contract, imports, tripwires

    # From here on, the service's modules must come from the copy.
    sys.path[:] = [str(root), *sys.path[:-1]]
    threading.Thread.start = _refuse_thread  # type: ignore[method-assign, assignment]
    host_calls: list[tuple[object, str]] = [(_memory, it) for it in vars(_memory) if it.startswith(("store_", "sql_", "password_", "call"))]
    # Some builds of Python have no `sqlite3`, which only services with a database need.
    with suppress(ImportError):
        host_calls.append((importlib.import_module("bookshop.sql._memory"), "Database"))
    try:
        found = imports.scan(root, modules)
        with tripwires.armed(root, host_calls) as touches:
            imports.preload(found)
            sys.dont_write_bytecode = True
            with tripwires.tolerating(touches):
                for name in modules:
                    module = importlib.import_module(name)
                    if name == "service":
                        contract.application(module)
    except NotImplementedError:
        # The native bindings raise this for every call to the host.
        pass
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the build prints it
        return {"error": contract.explain(error, root)}
    return {"imports": found.external}


if __name__ == "__main__":
    sys.path.append(str(Path(__file__).resolve().parents[2]))
    Path(sys.argv[1]).write_text(json.dumps(probe(Path.cwd(), sys.argv[2:])))
