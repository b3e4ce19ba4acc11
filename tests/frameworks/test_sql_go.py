"""The `database/sql` driver for replicated databases."""

import unittest

import harness
import test_go
from sql_support import add_database

EXPECTED = {
    "values": "7 Õ 9.5 true true true 2020-01-02 12:00:00.000000005 false DATETIME",
    "errors": "SQLITE_CONSTRAINT_UNIQUE/2067 SQLITE_ERROR/1 true true",
    "transactions": '[] SQLITE_CONSTRAINT_FOREIGNKEY/787 true ["beside","kept"]',
    "scripts": '3 2 SQLITE_CONSTRAINT_NOTNULL/1299 ["a;b"]',
}


@harness.slow
class Driver(unittest.TestCase):
    def test_statements_run_in_a_component_and_natively(self) -> None:
        app = test_go.create("sql-go", "--lang", "go")
        app.copy("go/sql")
        add_database(app)
        with app.running():
            self.assertEqual({name: app.request(f"/{name}").text.strip() for name in EXPECTED}, EXPECTED)
        app.shell(test_go.CHECKS, "hello")
