"""The Python library outside WebAssembly, as a service's unit tests use it."""

import importlib
import sys
import unittest
from types import SimpleNamespace
from typing import Any
from unittest import mock

import harness

# Bytecode among the templates would end up in the binary.
with (
    mock.patch.object(sys, "dont_write_bytecode", True),
    mock.patch.object(sys, "path", [*sys.path, str(harness.REPOSITORY / "host/templates/python")]),
):
    bookshop: Any = importlib.import_module("bookshop")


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
