"""Runs files on three replicas. The public files run if `SQLLOGICTEST_SUITE` names a clone of gregrahn/sqllogictest."""

import os
import unittest
from pathlib import Path

import runner

SUITE = os.environ.get("SQLLOGICTEST_SUITE", "")


class ReplicasTest(unittest.TestCase):
    def check(self, paths: list[Path], unsupported: list[str]) -> int:
        """Checks that exactly the `unsupported` statements fail. Returns how many records passed."""
        reports = list(runner.run(paths))
        self.assertEqual([runner.describe(report) for report in reports if report.failed], [])
        self.assertEqual([failure.record.sql for report in reports for failure in report.unsupported], unsupported)
        return sum(report.passed for report in reports)

    def test_each_file_runs_on_an_empty_database(self) -> None:
        files = Path(__file__).parent / "files"
        self.assertEqual(self.check([files, files], ["DROP TABLE notes", "PRAGMA synchronous = OFF"] * 2), 42)

    @unittest.skipUnless(SUITE, "set SQLLOGICTEST_SUITE to a clone of gregrahn/sqllogictest")
    def test_the_public_files_pass_wherever_stock_sqlite_passes(self) -> None:
        paths = [Path(SUITE, "test", name) for name in ("select1.test", "select2.test", "select3.test", "evidence")]
        self.assertGreater(self.check(paths, unsupported=[]), 5000)
