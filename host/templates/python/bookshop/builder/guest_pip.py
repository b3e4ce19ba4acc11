"""Runs pip with the environment markers of the component's Python. The first argument is that version.

pip's `--python-version` selects wheels, but pip still evaluates markers such as `python_version < "3.13"` for this machine.
"""

import importlib
import runpy
import sys
from typing import Any

if __name__ == "__main__":
    version = sys.argv.pop(1)
    markers: Any = importlib.import_module("pip._vendor.packaging.markers")
    guest = {
        **markers.default_environment(),
        "implementation_name": "cpython",
        "implementation_version": f"{version}.0",
        "os_name": "posix",
        "platform_machine": "wasm32",
        "platform_python_implementation": "CPython",
        "platform_system": "wasi",
        "python_full_version": f"{version}.0",
        "python_version": version,
        "sys_platform": "wasi",
    }
    markers.default_environment = guest.copy
    runpy.run_module("pip", run_name="__main__")
