"""The Python library outside WebAssembly, as a service's unit tests use it."""

import importlib
import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import harness

HERE = Path(__file__).parent

# Bytecode among the templates would end up in the binary.
with (
    mock.patch.object(sys, "dont_write_bytecode", True),
    mock.patch.object(sys, "path", [*sys.path, str(harness.REPOSITORY / "host/templates/python"), str(HERE / "python/sql")]),
):
    bookshop: Any = importlib.import_module("bookshop")
    dbapi_checks: Any = importlib.import_module("dbapi_checks")


class Fakes(unittest.TestCase):
    def setUp(self) -> None:
        bookshop.fakes.reset()

    def test_a_listing_spans_pages_and_stops_after_the_prefix(self) -> None:
        keys = ["b", *(f"b{number:04}" for number in range(2500))]
        bookshop.fakes.stores["default"] = dict.fromkeys(["a", *keys, "c"], b"1")
        self.assertEqual(list(bookshop.Store().items("b")), [(key, b"1") for key in keys])

    def test_a_store_has_the_real_limits(self) -> None:
        store = bookshop.Store()
        store.set("k" * 3000, bytes(1_000_000))
        self.assertRaises(bookshop.StoreError, store.set, "k" * 3001, b"")
        self.assertRaises(bookshop.StoreError, store.set, "k", bytes(1_000_001))
        self.assertRaises(TypeError, store.set, "k", 1)

    def test_a_failed_transaction_rolls_back(self) -> None:
        statements: list[object] = []
        bookshop.fakes.databases["default"] = lambda *statement: statements.append(statement)
        with self.assertRaises(LookupError), bookshop.Database().transaction() as transaction:
            transaction.execute("insert into notes values ($1)", {"a": 1})
            raise LookupError
        self.assertEqual(statements, [("BEGIN", []), ("insert into notes values ($1)", ['{"a": 1}']), ("ROLLBACK", [])])

    def test_a_test_supplies_other_services_and_config(self) -> None:
        self.assertRaisesRegex(bookshop.Error, "fakes.services", bookshop.Service("wish-list").add, "Emma")
        self.assertRaisesRegex(bookshop.ConfigError, "add config = { token =", bookshop.config.require, "token")
        bookshop.fakes.services["wish-list"] = SimpleNamespace(add=str.upper)
        bookshop.fakes.config["token"] = "secret"
        self.assertEqual((bookshop.Service("wish-list").add("Emma"), bookshop.config.require("token")), ("EMMA", "secret"))

    def test_passwords_and_metrics(self) -> None:
        hashed = bookshop.passwords.hash("secret")
        self.assertEqual([bookshop.passwords.verify(it, hashed) for it in ("secret", "wrong")], [True, False])
        bookshop.metrics.count("orders", name="gift")
        self.assertEqual(bookshop.fakes.metrics, [("orders", 1, {"name": "gift"})])


class Sql(unittest.TestCase):
    def setUp(self) -> None:
        bookshop.fakes.reset()

    def test_the_checks_of_a_component_pass(self) -> None:
        for name, check in dbapi_checks.CHECKS.items():
            with self.subTest(name):
                bookshop.fakes.reset()
                bookshop.fakes.migrate(HERE / "sql/migrations")
                check()

    def test_migrations_apply_once_in_numeric_order(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "9_table.sql").write_bytes(b"\xef\xbb\xbfCREATE TABLE notes (a);\r\n-- done\r\n")
        (directory / "10_row.sql").write_text("INSERT INTO notes VALUES (1)")
        bookshop.fakes.migrate(directory, "other")
        (directory / "11_wrong.sql").write_text("INSERT INTO notes VALUES (2); INSERT INTO absent VALUES (1);")
        self.assertRaisesRegex(bookshop.sql.OperationalError, "11_wrong.sql: no such table", bookshop.fakes.migrate, directory, "other")
        self.assertEqual(bookshop.sql.connect("other").execute("SELECT a FROM notes").fetchall(), [(1,)])

    def test_a_migration_can_rebuild_a_table_but_not_leave_orphans(self) -> None:
        bookshop.fakes.migrate(HERE / "sql/migrations")
        bookshop.sql.connect(autocommit=True).execute("INSERT INTO transfers VALUES (1, 1, 2, 5)")
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        create = "CREATE TABLE new (id INTEGER PRIMARY KEY); INSERT INTO new SELECT id FROM accounts"
        (directory / "3_rebuild.sql").write_text(f"BEGIN; {create}; DROP TABLE accounts; ALTER TABLE new RENAME TO accounts; COMMIT;")
        (directory / "4_orphans.sql").write_text("DELETE FROM accounts")
        self.assertRaisesRegex(bookshop.sql.IntegrityError, "4_orphans.sql: it leaves rows in transfers", bookshop.fakes.migrate, directory)

    def test_a_second_writer_fails_instead_of_waiting(self) -> None:
        first = bookshop.sql.connect(mode="immediate")
        first.execute("SELECT 1")
        self.assertRaisesRegex(bookshop.sql.OperationalError, "write lock", bookshop.sql.connect().execute, "CREATE TABLE notes (a)")
        bookshop.fakes.reset()
        self.assertFalse(first.in_transaction)
