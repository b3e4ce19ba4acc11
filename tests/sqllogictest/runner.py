"""Runs sqllogictest files on three replicas, and reports the records that pass on stock SQLite but not there."""

import argparse
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import checks
import databases
import records

# Each file gets its own database. A cluster is replaced after this many.
FILES_PER_CLUSTER = 20


class UsageError(Exception):
    """A path or a file cannot be used."""


@dataclass(frozen=True)
class Report:
    """The outcome of one file. `unsupported` and `failed` list only records that pass on stock SQLite."""

    path: Path
    passed: int
    stock_failures: int
    unsupported: list[checks.Failure]
    failed: list[checks.Failure]


def find(paths: list[Path]) -> list[Path]:
    """Expands each directory to the `.test` files below it."""
    files: list[Path] = []
    for path in paths:
        found = [path] if path.is_file() else sorted(path.rglob("*.test"))
        if not found:
            raise UsageError(f"{path} is neither a file nor a directory with .test files")
        files += found
    return files


def read(path: Path) -> list[records.Record]:
    try:
        return records.parse(path.read_bytes().decode())
    except (OSError, UnicodeDecodeError, records.FormatError) as error:
        raise UsageError(f"{path}: {error}") from error


def compare(path: Path, parsed: list[records.Record], database: checks.Database) -> Report:
    """Runs the records of a file on stock SQLite and on `database`."""
    with closing(databases.Stock()) as stock:
        excused = {failure.record for failure in checks.run(parsed, stock)}
    failures = [failure for failure in checks.run(parsed, database) if failure.record not in excused]
    return Report(
        path,
        passed=len(parsed) - len(excused) - len(failures),
        stock_failures=len(excused),
        unsupported=[failure for failure in failures if failure.is_unsupported],
        failed=[failure for failure in failures if not failure.is_unsupported],
    )


def run(paths: list[Path]) -> Iterator[Report]:
    files = find(paths)
    for start in range(0, len(files), FILES_PER_CLUSTER):
        batch = [(path, read(path)) for path in files[start : start + FILES_PER_CLUSTER]]
        with databases.cluster(len(batch)) as empty:
            for (path, parsed), database in zip(batch, empty, strict=True):
                yield compare(path, parsed, database)


def describe(report: Report) -> str:
    counts = f"{report.passed} passed, {len(report.failed)} failed, {len(report.unsupported)} unsupported"
    lines = [f"{report.path}: {counts}, {report.stock_failures} fail on SQLite {sqlite3.sqlite_version} too"]
    for label, failures in (("failed", report.failed), ("unsupported", report.unsupported)):
        lines += [f"  line {failure.record.line} {label}: {failure.record.sql!r}: {failure.message!r}" for failure in failures]
    return "\n".join(lines)


def main(arguments: list[str]) -> int:
    """Returns 0 if no record failed, 1 if one did, and 2 if the files could not be run."""
    parser = argparse.ArgumentParser(description=__doc__, epilog="BOOKSHOP_PROGRAM names the binary, if it is not target/release/bookshop-host.")
    parser.add_argument("paths", nargs="+", type=Path, metavar="PATH", help="a file, or a directory with .test files")
    failed = 0
    try:
        for report in run(parser.parse_args(arguments).paths):
            print(describe(report), flush=True)
            failed += len(report.failed)
    except (UsageError, databases.OutageError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
