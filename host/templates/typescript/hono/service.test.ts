import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { fakes } from "./bookshop/testing.js";
import app from "./service.js";

const TODOS = "http://localhost{{base}}/todos";

const send = async (method: string, url: string, body?: unknown) => app.request(url, { method, body: JSON.stringify(body) });
const json = async (method: string, url: string, body?: unknown) => (await send(method, url, body)).json();

beforeEach(() => fakes.reset());

test("serves the page", async () => {
  assert.match(await (await send("GET", "http://localhost{{base}}/")).text(), /<h1>/);
});

test("lists to-dos in their order", async () => {
  const second = await json("POST", TODOS, { title: "Read Emma", order: 2 });
  const first = await json("POST", TODOS, { title: "Buy Emma", order: 1 });
  assert.deepEqual(await json("GET", TODOS), [first, second]);
});

test("completes and deletes a to-do", async () => {
  const todo = await json("POST", TODOS, { title: "Read Emma" });
  await send("PATCH", todo.url, { completed: true });
  assert.deepEqual(await json("GET", todo.url), { ...todo, completed: true });
  await send("DELETE", todo.url);
  assert.equal((await send("PATCH", todo.url, { completed: false })).status, 404);
});

test("rejects invalid to-dos", async () => {
  for (const body of [undefined, [], {}, { title: " " }, { title: "a".repeat(501) }, { title: "a", completed: 1 }, { title: "a", order: "1" }]) {
    assert.equal((await send("POST", TODOS, body)).status, 400);
  }
  assert.equal((await send("POST", TODOS, { title: "a".repeat(20_000) })).status, 413);
  assert.deepEqual(await json("GET", TODOS), []);
});
