"""The module `bookshop::sql`."""

import unittest

import harness
import test_rust
from sql_support import add_database

EXPECTED = {
    "values": '1 Book { title: "Õ", price: None, is_sold: true, cover: [0, 255] } (1, 2.0) None',
    "batches": 'SQLITE_CONSTRAINT_UNIQUE ["a", "b"]',
    "transactions": '(["kept"], []) true ["kept", "later"]',
}

setUpModule = test_rust.setUpModule


@harness.slow
class Library(unittest.TestCase):
    def test_statements_run_in_a_component_and_natively(self) -> None:
        app = harness.Application("sql-rust", "--lang", "rust")
        app.copy("rust/sql")
        add_database(app)
        with app.running():
            self.assertEqual({name: app.request(f"/{name}").text for name in EXPECTED}, EXPECTED)
        test_rust.check_natively(app, tests=3)
