// A to-do list: a page at `/`, and a JSON API at `/todos`. `npm test` tests it without WebAssembly.

import { type Context, Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { cors } from "hono/cors";
import { HTTPException } from "hono/http-exception";
import page from "./page.html";
import * as todos from "./todos.js";

// The `http.path` of this service in the cluster file, without a final slash.
const BASE: string = "{{base}}";
const BODY_BYTES_MAX = 16 * 1024;
const TITLE_LENGTH_MAX = 500;

function fail(status: 400 | 404 | 413, message: string): never {
  throw new HTTPException(status, { res: Response.json({ error: message }) });
}

/** Returns the valid fields of the request's body. */
async function fields(c: Context): Promise<Partial<todos.Fields>> {
  const body: unknown = await c.req.json().catch(() => undefined);
  if (typeof body !== "object" || body === null || Array.isArray(body)) fail(400, "the body must be a JSON object");
  const { title, completed, order } = body as Record<string, unknown>;
  const valid: Partial<todos.Fields> = {};
  if (typeof title === "string" && title.trim() && title.length <= TITLE_LENGTH_MAX) valid.title = title.trim();
  else if (title !== undefined) fail(400, `title must be a text of 1 to ${TITLE_LENGTH_MAX} characters`);
  if (typeof completed === "boolean") valid.completed = completed;
  else if (completed !== undefined) fail(400, "completed must be true or false");
  if (typeof order === "number" && Number.isFinite(order)) valid.order = order;
  else if (order !== undefined) fail(400, "order must be a number");
  return valid;
}

function shown(c: Context, todo: todos.Todo | undefined) {
  if (!todo) fail(404, "there is no such to-do");
  return { ...todo, url: `${new URL(c.req.url).origin}${BASE}/todos/${todo.id}` };
}

const app = new Hono({ strict: false }).basePath(BASE || "/");

app.get("/", (c) => c.html(page));

app.use("/todos/*", cors(), bodyLimit({ maxSize: BODY_BYTES_MAX, onError: () => fail(413, "the body is too large") }));

app.get("/todos", (c) => c.json(todos.list().map((todo) => shown(c, todo))));

app.post("/todos", async (c) => {
  const { title, ...rest } = await fields(c);
  if (title === undefined) fail(400, "title is required");
  return c.json(shown(c, todos.create({ title, ...rest })), 201);
});

app.delete("/todos", (c) => {
  for (const { id } of todos.list()) todos.remove(id);
  return c.body(null, 204);
});

app.get("/todos/:id{[0-9]+}", (c) => c.json(shown(c, todos.find(Number(c.req.param("id"))))));

app.patch("/todos/:id{[0-9]+}", async (c) => c.json(shown(c, todos.update(Number(c.req.param("id")), await fields(c)))));

app.delete("/todos/:id{[0-9]+}", (c) => {
  todos.remove(Number(c.req.param("id")));
  return c.body(null, 204);
});

export default app;
