"""Finds what the user's modules import, without running them, and loads those dependencies."""

import ast
import importlib
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from .contract import BuildError

CLOCKS = {"now", "utcnow", "today", "time", "time_ns", "monotonic", "perf_counter"}
THREADS = {"Thread", "Timer", "ProcessPoolExecutor", "Popen"}


@dataclass
class Import:
    module: str
    names: list[str]
    place: str
    #: Whether the import is conditional or inside a `try`, so that the code may not need it.
    is_optional: bool


@dataclass
class Found:
    imports: list[Import] = field(default_factory=list)
    #: Places that read the clock or draw a random number while their module is imported.
    touches: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    @property
    def external(self) -> list[str]:
        return sorted({it.module for it in self.imports})


def scan(root: Path, modules: list[str]) -> Found:
    """Follows the imports of `modules` through the files below `root`, including imports inside functions."""
    found, seen, pending = Found(), set(), list(modules)
    extends_path = False
    for name in modules:
        if _source(root, name) is None:
            raise BuildError(f"{name}.py is missing; it must be in the service's directory")
    while pending:
        name = pending.pop()
        source = _source(root, name)
        if name in seen or source is None:
            continue
        seen.add(name)
        package = name if source.name == "__init__.py" else name.rpartition(".")[0]
        pending.append(package)
        text = source.read_bytes()
        # Code that extends the path can import modules that this search does not find.
        extends_path |= b"sys.path" in text
        for node, is_optional, is_in_function in _walk(ast.parse(text, str(source)), extends_path, False):
            place = f"{source.relative_to(root)}:{getattr(node, 'lineno', 0)}"
            if isinstance(node, ast.Call):
                _check_call(node, place, is_in_function, found)
            for module, names in _imported(node, package):
                if _is_own(root, module.partition(".")[0]):
                    pending += [module, module.rpartition(".")[0], *(f"{module}.{it}" for it in names)]
                elif module:
                    found.imports.append(Import(module, names, place, is_optional))
    return found


def _source(root: Path, module: str) -> Path | None:
    path = root.joinpath(*module.split("."))
    return next((it for it in (path / "__init__.py", path.with_name(f"{path.name}.py")) if module and it.is_file()), None)


def _is_own(root: Path, name: str) -> bool:
    return _source(root, name) is not None or bool(name and any((root / name).rglob("*.py")))


def _walk(node: ast.AST, is_optional: bool, is_in_function: bool) -> Iterator[tuple[ast.AST, bool, bool]]:
    yield node, is_optional, is_in_function
    children = list(ast.iter_child_nodes(node))
    if isinstance(node, ast.If) and ast.unparse(node.test).removeprefix("typing.") in ("TYPE_CHECKING", "__name__ == '__main__'"):
        children = list(node.orelse)
    is_guard = isinstance(node, (ast.If, ast.Try)) or (isinstance(node, ast.With) and "suppress(" in ast.unparse(node.items[0]))
    for child in children:
        yield from _walk(child, is_optional or is_guard, is_in_function or isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)))


def _imported(node: ast.AST, package: str) -> list[tuple[str, list[str]]]:
    if isinstance(node, ast.Import):
        return [(it.name, []) for it in node.names]
    if not isinstance(node, ast.ImportFrom):
        return []
    parts = package.split(".")
    parents = parts[: len(parts) + 1 - node.level] if node.level else []
    return [(".".join(filter(None, [*parents, node.module])), [it.name for it in node.names if it.name != "*"])]


def _check_call(call: ast.Call, place: str, is_in_function: bool, found: Found) -> None:
    name = getattr(call.func, "attr", None) or getattr(call.func, "id", "")
    owner = getattr(getattr(call.func, "value", None), "id", "")
    if name in THREADS or owner == "subprocess":
        found.warnings.append(f"{place} calls {name}, but WebAssembly has no threads or processes")
    elif not is_in_function and owner == "random":
        found.touches.append(f"{place} draws a random number")
    elif not is_in_function and name in CLOCKS and owner != "func" and not (name == "time" and call.args):
        found.touches.append(f"{place} reads the clock")


def preload(found: Found) -> None:
    """Imports the dependencies, so that they are in the snapshot and a missing one fails the build."""
    for it in found.imports:
        try:
            module = __import__(it.module, fromlist=it.names or ["__name__"])
            for name in it.names:
                if not hasattr(module, name):
                    raise ImportError(f"cannot import name {name!r} from {it.module!r}")
        except Exception as error:
            if not it.is_optional:
                if isinstance(error, ImportError) or _native_cause(error):
                    raise BuildError(f"{it.place}: cannot import {it.module}: {_reason(error, it.module)}") from None
                raise


class NativeCode(ModuleNotFoundError):
    """An import of a native extension module."""


def _native_cause(error: BaseException | None) -> BaseException | None:
    """Packages often wrap a failed import in an exception with advice that does not apply here."""
    while error is not None and not isinstance(error, NativeCode):
        error = error.__cause__ or error.__context__
    return error


def _reason(error: Exception, module: str) -> str:
    if isinstance(error, ModuleNotFoundError) and not isinstance(error, NativeCode) and error.name:
        if error.name.partition(".")[0] in sys.stdlib_module_names:
            return f"Python has no module {error.name} in WebAssembly"
        if error.name == module.partition(".")[0]:
            return f"{error}; add its package to requirements.txt"
    return str(_native_cause(error) or error)


class NativeModules:
    """The last import finder. It explains the absence of the extension modules that the installation removed."""

    def __init__(self, packages: dict[str, str]) -> None:
        self._packages = packages

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> None:
        if name in self._packages:
            message = f"the package {self._packages[name]} needs native code ({name}), which cannot run in WebAssembly"
            raise NativeCode(f"{message}; use a package in pure Python", name=name)

    def check(self, modules: list[str]) -> None:
        """Fails if one of `modules` has no fallback for its native code."""
        for module in modules:
            try:
                importlib.import_module(module)
            except Exception as error:  # noqa: BLE001 - other failures matter only if the service imports the module
                if cause := _native_cause(error):
                    raise BuildError(f"requirements.txt: {cause}") from None
