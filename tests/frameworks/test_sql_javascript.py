"""SQL from JavaScript: the library, Drizzle and Kysely, in unit tests and on three hosts."""

import unittest

import harness

PACKAGES = '"dependencies": { "better-sqlite3": "12.11.1", "buffer": "6.0.3", "drizzle-orm": "0.45.4", "kysely": "0.28.21" },'

SYNCHRONOUS = """import { sqlite } from "./bookshop/index.js";

const db = sqlite();

export function answer(method, path) {
  try {
    db.execute("CREATE TABLE IF NOT EXISTS books (title UNIQUE, number, cover)");
    db.transactionSync((tx) => {
      for (const title of path.slice(1).split(",")) tx.execute("INSERT INTO books VALUES (?, ?, ?)", [title, -(2n ** 60n), Uint8Array.of(1, 2)]);
    });
    const rows = db.transactionSync((tx) => tx.query("SELECT * FROM books WHERE title != :title", { title: "" }), "read-only");
    return { status: 200, text: rows.map((row) => Object.values(row).join(" ")).join(";") };
  } catch (error) {
    return { status: 409, text: error.detail?.name ?? error.message };
  }
}
"""

OWN_STATE = """import { sqlite } from "./bookshop/index.js";

export function greet(name) {
  const db = sqlite(name);
  db.execute("CREATE TABLE IF NOT EXISTS visits (id INTEGER PRIMARY KEY)");
  const [{ id }] = db.transactionSync((tx) => tx.query("INSERT INTO visits DEFAULT VALUES RETURNING id"));
  if (id === 2) db.erase();
  return `${name} ${id}`;
}
"""

WITHOUT_SQLITE = """import { test } from "node:test";
import { sqlite } from "./bookshop/index.js";

test("selects", () => void sqlite().query("SELECT 1"));
"""


@harness.slow
class Sql(unittest.TestCase):
    def test_the_library_drizzle_and_kysely(self) -> None:
        app = harness.Application("javascript-sql", "--lang", "typescript", hosts=3)
        app.copy("javascript/sql")
        app.edit("hello/package.json", '"devDependencies"', f'{PACKAGES}\n"devDependencies"')
        app.configure('instance = "pooled"\ndatabases = { default = "books" }\nlimits = { time = "30s" }')
        # Both interfaces have a resource named `transaction`, which the bindings must keep apart. Nothing connects.
        (unused,) = harness.free_ports(1)
        app.configure(f'postgres = {{ default = "postgres://shop@127.0.0.1:{unused}/shop" }}\ngrants = ["tcp:127.0.0.1:{unused}"]')
        # A transaction that outlived its request would block the next one for longer than that.
        app.append('[database.books]\nreplicas = 3\nmigrations = "../hello/migrations"\nlimits = { transaction = "60s" }')
        native = app.shell("npm test", "hello")
        with app.running():
            checks = app.request("/").json()
            self.assertIn(f"# pass {len(checks)}\n", native)
            self.assertEqual({path.split("/")[1] for path in checks}, {"raw", "drizzle", "kysely"})
            for index, path in enumerate([*checks, "/unknown"]):
                with self.subTest(path):
                    self.assertEqual(app.request(path, host=index % 3).json(), "ok")

            def is_abandoned_twice() -> bool:
                count = app.request("/abandon").json()
                self.assertIsInstance(count, int)
                return bool(count > 1)

            harness.until("one instance has left two transactions open", is_abandoned_twice)

    def test_the_synchronous_methods_on_quickjs(self) -> None:
        app = harness.Application("javascript-sql-quickjs", "--lang", "javascript", "--engine", "quickjs")
        app.write("hello/service.js", SYNCHRONOUS)
        app.write("hello/service.test.js", WITHOUT_SQLITE)
        has_sqlite = "true" in app.shell("node -p '!!process.getBuiltinModule?.(\"node:sqlite\")?.StatementSync.prototype.setReturnArrays'")
        advice = "use Node 22.16 or later, or run `npm install --save-dev better-sqlite3@12`"
        self.assertIn("# pass 1" if has_sqlite else advice, app.shell("npm test", "hello", succeeds=has_sqlite))
        app.configure('databases = { default = "books" }')
        app.append("[database.books]\nreplicas = 1")
        with app.running():
            self.assertEqual(app.request("/Emma,Emma").text, "SQLITE_CONSTRAINT_UNIQUE")
            self.assertEqual(app.request("/Odes").text, f"Odes {-(2**60)} 1,2")

    def test_a_replicated_service_has_a_database_for_each_name(self) -> None:
        app = harness.Application("javascript-sql-own", "--lang", "javascript", "--export", "greeter")
        app.write("greeter/service.js", OWN_STATE)
        app.configure("replicated = { replicas = 1 }", "greeter")
        with app.running():
            for name, visit in [("Ann", 1), ("Bob", 1), ("Ann", 2), ("Ann", 1)]:
                self.assertIn(f"{name} {visit}", app.cli("call", "--api", f"127.0.0.1:{app.ports[7201]}", "greeter.greet", f'"{name}"'))
