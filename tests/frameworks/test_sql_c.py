"""The header `sql.h`."""

import unittest

import harness
from sql_support import add_database

EXPECTED = "SQLITE_CONSTRAINT_UNIQUE title=Emma 9.5 1 2"


@harness.slow
class Header(unittest.TestCase):
    def test_statements_run_in_a_component_and_natively(self) -> None:
        app = harness.Application("sql-c", "--lang", "c")
        app.copy("c/sql")
        app.write("hello/compile_flags.txt", "-Werror\n")
        add_database(app)
        with app.running():
            self.assertEqual(app.request("/").text, EXPECTED)
        self.assertEqual(app.shell("sh bookshop/build.sh test", "hello").strip(), EXPECTED)
