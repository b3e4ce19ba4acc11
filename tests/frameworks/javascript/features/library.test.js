import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { beforeEach, test } from "node:test";
import { database, store } from "./bookshop/index.js";
import { fakes } from "./bookshop/testing.js";
import { useLibrary } from "./library.js";

beforeEach(() => fakes.reset());

test("the fakes give the results of the host", () => {
  fakes.config.greeting = "Tere";
  fakes.services.greeter = { greet: (name) => `Hello, ${name}!` };
  assert.deepEqual(useLibrary(), JSON.parse(readFileSync("library.json", "utf8")));
  assert.deepEqual(fakes.metrics[0], { kind: "count", name: "visits", value: 2, labels: { shelf: "a" } });
});

test("a listing spans pages", () => {
  for (let index = 0; index < 2500; index++) store().set(`key/${index}`, "");
  assert.equal(store().entries("key/").length, 2500);
});

test("an update gives up under constant contention", () => {
  assert.throws(() => store().updateJson("key", () => store().increment("key")), { code: "contended" });
});

test("a transaction commits or rolls back", () => {
  const statements = [];
  fakes.databases.default = (statement, parameters) => {
    statements.push(statement);
    return [{ id: parameters[0] }];
  };
  assert.deepEqual(database().transaction((open) => open.query("SELECT $1", [7])), [{ id: 7 }]);
  assert.throws(() => database().transaction((open) => open.query("SELECT $1", [{}])), TypeError);
  assert.deepEqual(statements, ["BEGIN", "SELECT $1", "COMMIT", "BEGIN", "ROLLBACK"]);
});
