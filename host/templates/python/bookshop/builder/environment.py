"""Keeps `.venv` up to date: the tools and the requirements for this machine, and the requirements for the component."""

import csv
import hashlib
import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

COMPONENTIZE_PY = "componentize-py==0.25.1"
# The version of Python inside that release of componentize-py.
GUEST_PYTHON = "3.14"
TIME_ZONES = "tzdata==2026.6"

HERE = Path(__file__).parent
REQUIREMENTS = Path("requirements.txt")
WIT = Path("bookshop/wit")
VENV = Path(".venv")
# Scripts in `.venv/bin` contain its absolute path, so only the interpreter survives a move of the directory.
PYTHON = str(VENV / "bin/python")
PIP = [PYTHON, "-I", "-m", "pip"]
QUIET = ["--quiet", "--disable-pip-version-check"]
# The files that the component sees.
GUEST = VENV / "guest"
PACKAGES = GUEST / "site-packages"
SURVEY = VENV / "guest-packages.json"
BINDINGS = VENV / "bindings"

# Fixed module names for the platform's interfaces, which could otherwise clash with the user's.
MODULES = {
    "wasi:http/types@0.2.12": "wasi_http_types",
    "wasi:http/outgoing-handler@0.2.12": "wasi_http_outgoing",
    "wasi:io/poll@0.2.12": "wasi_poll",
    "wasi:io/streams@0.2.12": "wasi_streams",
    "wasi:clocks/monotonic-clock@0.2.12": "wasi_clock",
    "wasi:config/store@0.2.0-rc.1": "wasi_config_store",
    **{f"wasi:keyvalue/{it}@0.2.0-draft2": f"wasi_keyvalue_{it}" for it in ("store", "atomics", "batch")},
    **{f"bookshop:platform/{it}@0.1.0": f"bookshop_{it}" for it in ("passwords", "postgres", "sql", "telemetry")},
}
COMPONENTIZE = [PYTHON, "-I", "-c", "import sys, componentize_py; sys.exit(componentize_py.script())", "--quiet", "--wit-path", str(WIT)]
COMPONENTIZE += ["--world", "service", *(f"--import-interface-name={name}={module}" for name, module in MODULES.items())]


class Failure(Exception):
    """The build cannot continue."""


def digest(paths: Iterable[Path], *texts: str) -> str:
    hasher = hashlib.sha256(repr(texts).encode())
    for path in sorted(paths):
        if path.is_file():
            hasher.update(hashlib.sha256(path.name.encode() + b"\0" + path.read_bytes()).digest())
    return hasher.hexdigest()


def requirement_files(path: Path = REQUIREMENTS, seen: frozenset[Path] = frozenset()) -> list[Path]:
    """Returns `path` and the files that it includes."""
    if not path.is_file() or path.resolve() in seen:
        return []
    included = re.findall(r"^\s*(?:-r|-c|--requirement|--constraint)[\s=]*(\S+)", _read(path), re.MULTILINE)
    return [path, *(it for name in included for it in requirement_files(path.parent / name, seen | {path.resolve()}))]


def _read(path: Path) -> str:
    data = path.read_bytes()
    return data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig", errors="replace")


def packages_digest() -> str:
    return digest([*requirement_files(), HERE / "constraints.txt", Path(__file__)])


def install() -> None:
    if not Path(PYTHON).exists() or not (VENV / "bin/pip").exists():
        _run([sys.executable, "-m", "venv", "--clear", str(VENV)], "cannot create .venv; on Debian and Ubuntu, install python3-venv")
    steps = [
        ("tools", COMPONENTIZE_PY, _install_tools),
        ("packages", packages_digest(), _install_packages),
        ("bindings", digest([*WIT.rglob("*.wit"), Path(__file__)]), _write_bindings),
    ]
    for name, wanted, step in steps:
        stamp = VENV / f"{name}.digest"
        if not stamp.is_file() or stamp.read_text() != wanted:
            stamp.unlink(missing_ok=True)
            step()
            stamp.write_text(wanted)


def _run(command: list[str], failure: str) -> None:
    if subprocess.run(command, check=False).returncode != 0:
        raise Failure(failure)


def _normal(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _install_tools() -> None:
    print(f"installing {COMPONENTIZE_PY}", file=sys.stderr, flush=True)
    _run([*PIP, "install", *QUIET, COMPONENTIZE_PY], f"cannot install {COMPONENTIZE_PY}")
    # The bytecode of the standard library belongs to the previous release.
    shutil.rmtree(GUEST / "python", ignore_errors=True)


def _install_packages() -> None:
    named = {_normal(it) for file in requirement_files() for it in re.findall(r"^\s*([A-Za-z0-9][\w.-]*)", _read(file), re.MULTILINE)}
    shutil.rmtree(PACKAGES, ignore_errors=True)
    # A separate command leaves requirements.txt free to demand hashes.
    if "tzdata" not in named:
        _run([*PIP, "install", *QUIET, "--no-compile", "--target", str(PACKAGES), TIME_ZONES], f"cannot install {TIME_ZONES}")
    if any(re.search(r"^\s*[^#\s]", _read(file), re.MULTILINE) for file in requirement_files()):
        _install_requirements(named)
    shutil.rmtree(PACKAGES / "bin", ignore_errors=True)
    SURVEY.write_text(json.dumps(_strip_native_code(named)))


def _install_requirements(named: set[str]) -> None:
    print(f"installing {REQUIREMENTS}", file=sys.stderr, flush=True)
    options = [*QUIET, "--constraint", str(HERE / "constraints.txt"), "--requirement", str(REQUIREMENTS)]
    failure = f"cannot install {REQUIREMENTS}"
    if any(it.startswith(("fastapi", "pydantic")) for it in named):
        failure += "; pydantic 2 is native code, so the component needs pydantic<2 and fastapi<0.126"
    _run([*PIP, "install", "--no-compile", *options], failure)

    guest = [PYTHON, "-I", str(HERE / "guest_pip.py"), GUEST_PYTHON, "install", "--no-compile", "--no-warn-conflicts", "--upgrade", *options]
    guest += ["--target", str(PACKAGES), "--python-version", GUEST_PYTHON, "--only-binary", ":all:"]
    # Many packages publish only platform wheels, although their native code is optional. One fixed platform gives every machine the same files.
    guest += [f"--platform=manylinux{it}_x86_64" for it in ("2014", "_2_17", "_2_24", "_2_26", "_2_27", "_2_28", "_2_34")]
    if subprocess.run(guest, capture_output=True, check=False).returncode != 0:
        # pip cannot build a source distribution for another Python, but a pure one gives the same wheel here.
        wheels = VENV / "wheels"
        _run([*PIP, "wheel", "--wheel-dir", str(wheels), *options], f"cannot build the packages of {REQUIREMENTS}")
        _run([*guest, "--find-links", str(wheels)], f"the package above has no release in pure Python for Python {GUEST_PYTHON}")


def _strip_native_code(named: set[str]) -> dict[str, object]:
    """Deletes the machine code, and records what may not work in the packages that requirements.txt names."""
    native: dict[str, str] = {}
    must_load: set[str] = set()
    warnings: list[str] = []
    for record in sorted(PACKAGES.glob("*.dist-info/RECORD")):
        package = _normal(record.parent.name.partition("-")[0])
        files = [Path(row[0]) for row in csv.reader(record.read_text("utf-8").splitlines()) if row and not row[0].startswith(("..", "/"))]
        libraries = [it for it in files if ".so" in it.suffixes]
        for library in libraries:
            (PACKAGES / library).unlink(missing_ok=True)
            native[".".join([*library.parent.parts, library.name.partition(".")[0]])] = package
        if package not in named:
            continue
        if libraries:
            must_load |= {it.parts[0] for it in files if it.parts[1:] == ("__init__.py",) and not it.parts[0].startswith("_")}
            must_load |= {it.name.partition(".")[0] for it in libraries if len(it.parts) == 1 and "mypyc" not in it.name}
        threaded = (it for it in files if it.suffix == ".py" and "test" not in str(it) and re.search(rb"\bThread[()]", (PACKAGES / it).read_bytes()))
        # SQLAlchemy mentions threads only in its support for another driver.
        if package != "sqlalchemy" and (first := next(threaded, None)):
            warnings.append(f"the package {package} can start threads ({first}); those features fail, because WebAssembly has no threads")
    return {"native": native, "must_load": sorted(must_load), "warnings": warnings}


def _write_bindings() -> None:
    """Lets editors and unit tests import `wit_world`, and lets SQLAlchemy find the library's dialect."""
    shutil.rmtree(BINDINGS, ignore_errors=True)
    _run([*COMPONENTIZE, "bindings", str(BINDINGS)], "cannot generate bindings; check the files in wit/")
    record = BINDINGS / "bookshop_library-0.dist-info"
    record.mkdir()
    (record / "METADATA").write_text("Metadata-Version: 2.1\nName: bookshop-library\nVersion: 0\n")
    (record / "entry_points.txt").write_text("[sqlalchemy.dialects]\nsqlite.bookshop = bookshop.sql.dialect:Dialect\n")
    for site in VENV.glob("lib/python*/site-packages"):
        (site / "bookshop-bindings.pth").write_text(f"../../../{BINDINGS.name}\n")
