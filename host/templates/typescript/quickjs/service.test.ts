import assert from "node:assert/strict";
import test from "node:test";
import { answer } from "./service.js";

test("greets by name", () => {
  assert.deepEqual(answer("GET", "/", ""), { status: 200, text: "Hello, world!\n" });
  assert.deepEqual(answer("GET", "/Ann", ""), { status: 200, text: "Hello, Ann!\n" });
});

test("rejects unsupported requests", () => {
  assert.equal(answer("PUT", "/Ann", "").status, 405);
});
