"""Tests that the runner notices wrong results. They need no hosts."""

import io
import tempfile
import unittest
from contextlib import closing, redirect_stderr
from pathlib import Path

import checks
import runner
from databases import Stock
from records import parse

LIBRARY = Path(__file__).parent / "files/library.test"


class Forgetful(Stock):
    """Acknowledges updates without running them."""

    def execute(self, statements: list[str]) -> None:
        super().execute([statement for statement in statements if not statement.startswith("UPDATE")])


class ChecksTest(unittest.TestCase):
    def test_each_kind_of_wrong_result_fails(self) -> None:
        for text, message in [
            ("statement ok\nDROP TABLE t", "no such table"),
            ("statement error\nSELECT 1", "succeeded, but should fail"),
            ("query I\nSELECT x", "no such column"),
            ("query I\nSELECT 1", r"returned \['1'\]"),
            ("query I\nSELECT 1, 2\n----\n1\n2", "returned 2 columns, expected 1"),
            ("query I\nVALUES (2), (1)\n----\n1\n2", r"returned \['2', '1'\]"),
            (f"query I\nSELECT 1\n----\n1 values hashing to {'0' * 32}", "hashing to b026324c"),
            ("query I nosort a\nSELECT 1\n----\n1\n\nquery I nosort a\nSELECT 2\n----\n2", "with the label a"),
        ]:
            with self.subTest(text), closing(Stock()) as stock:
                (failure,) = checks.run(parse(text), stock)
                self.assertRegex(failure.message, message)
                self.assertFalse(failure.is_unsupported)

    def test_only_records_that_pass_on_stock_sqlite_are_reported(self) -> None:
        with closing(Forgetful()) as database:
            report = runner.compare(LIBRARY, runner.read(LIBRARY), database)
        failed = [failure.record.sql.split(" FROM ")[0] for failure in report.failed]
        self.assertEqual(failed, ["SELECT book, note", "SELECT note", "SELECT title"])
        self.assertEqual((report.passed, report.stock_failures), (20, 1))

    def test_unusable_paths_are_named_before_hosts_start(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            root = Path(directory)
            (root / "binary.test").write_bytes(b"\xff")
            (root / "wrong.test").write_text("\nquery")
            for name, message in [("absent", "absent is neither a file"), ("binary.test", "binary.test: 'utf-8'"), ("wrong.test", "wrong.test: line 2")]:
                with self.subTest(name), redirect_stderr(io.StringIO()) as errors:
                    self.assertEqual(runner.main([str(root / name)]), 2)
                    self.assertIn(message, errors.getvalue())
