// Routes that exercise the adapter, in front of the generated to-do application.

import { Hono } from "hono";
import { compress } from "hono/compress";
import { getCookie, setCookie } from "hono/cookie";
import { sign, verify } from "hono/jwt";
import { streamSSE } from "hono/streaming";
import ms from "ms";
import { z } from "zod";
import { store } from "./bookshop/index.js";
import generated from "./generated.js";
import { useLibrary, usePostgres } from "./library.js";

const Book = z.object({ title: z.string().min(1), pages: z.number().int() });
const sleep = (delay: number) => new Promise((resolve) => setTimeout(resolve, delay));

async function sha256(bytes: ArrayBuffer) {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

const app = new Hono().route("/", generated);

app.get("/version", (c) => c.text("first"));
app.get("/headers", (c) => {
  setCookie(c, "a", "1");
  setCookie(c, "b", "2");
  c.header("x-echo", c.req.header("x-shelf"));
  return c.json({ url: c.req.url, seen: getCookie(c, "seen"), query: c.req.query("q") });
});
app.use("/replaced", async (c, next) => {
  await next();
  c.res = new Response(`${await c.res.clone().text()} and longer`);
});
app.get("/replaced", (c) => c.text("short"));
app.get("/compressed", compress(), (c) => c.text("book ".repeat(1000)));
app.post("/echo", (c) => new Response(c.req.raw.body));
app.post("/piped", (c) => new Response(c.req.raw.body?.pipeThrough(new TextDecoderStream()).pipeThrough(new TextEncoderStream())));
app.post("/count", async (c) => {
  let [bytes, ticks] = [0, 0];
  setInterval(() => ticks++, 10);
  for await (const chunk of c.req.raw.body ?? []) bytes += chunk.length;
  return c.json({ bytes, ticks });
});
app.get("/large", () => {
  const chunk = new Uint8Array(1 << 20);
  let left = 100;
  return new Response(new ReadableStream({ pull: (controller) => (left-- > 0 ? controller.enqueue(chunk) : controller.close()) }));
});
app.get("/events", (c) =>
  streamSSE(c, async (stream) => {
    while (!stream.aborted) {
      await stream.writeSSE({ data: "tick" });
      await stream.sleep(20);
    }
  }),
);
app.get("/broken", () => {
  const start = (controller: ReadableStreamDefaultController) => controller.enqueue("half");
  return new Response(new ReadableStream({ start, pull: () => sleep(50).then(() => Promise.reject(new Error("the shelf broke"))) }));
});
app.post("/upload", async (c) => c.text(await sha256(await ((await c.req.parseBody()).file as File).arrayBuffer())));
app.post("/form", async (c) => {
  const form = await c.req.formData().catch(() => undefined);
  return form ? c.json([...form].map(([name, value]) => [name, typeof value === "string" ? value : `${value.name} ${value.type} ${value.size}`])) : c.body(null, 400);
});
app.post("/zod", async (c) => c.json(Book.safeParse(await c.req.json()).success));
app.get("/builtins", async (c) => {
  const { sub } = await verify(await sign({ sub: "Ann" }, "secret"), "secret", "HS256");
  console.log("a reader asks", { shelf: 7 });
  return c.json({ sub, commonjs: ms("2s"), env: process.env.SHELF, mode: process.env.NODE_ENV, url: URL.canParse("no"), uuid: crypto.randomUUID().length });
});
app.get("/random", (c) => c.json(Math.random()));
app.get("/later", (c) => {
  c.executionCtx.waitUntil(sleep(20).then(() => store().set("later", "done")));
  setTimeout(() => console.log("a timer outlived its request"), 200);
  return c.body(null, 204);
});
app.get("/stored", (c) => c.text(store().get("later") ?? ""));
app.get("/redirect", (c) => c.redirect("/version"));
app.get("/loop", (c) => c.redirect("/loop"));
app.get("/fetch", async (c) => {
  const at = (path: string) => new URL(path, c.req.url).href;
  const [followed, manual, posted] = await Promise.all([
    fetch(at("/redirect")),
    fetch(new Request(at("/redirect"), { redirect: "manual" })),
    fetch(at("/echo"), { method: "POST", body: "Emma" }),
  ]);
  const aborted = await fetch(at("/slow"), { signal: AbortSignal.timeout(20) }).catch((error) => error.name);
  const refused = await fetch(c.req.query("ungranted") ?? "").catch((error) => error.message);
  const looped = await fetch(at("/loop")).catch((error) => error.message.endsWith("redirected more than 20 times"));
  return c.json([followed.redirected, await followed.text(), manual.status, await posted.text(), aborted, refused, looped]);
});
app.get("/handles", async (c) => {
  for (let count = 0; count < 50; count++) await fetch(new URL("/version", c.req.url), { signal: AbortSignal.timeout(60_000) });
  return c.body(null, 204);
});
app.get("/slow", (c) => sleep(500).then(() => c.text("late")));
app.post("/proxy", (c) => fetch(new URL("/echo", c.req.url), { method: "POST", body: c.req.raw.body }));
app.get("/library", (c) => c.json(useLibrary()));
app.get("/postgres", async (c) => c.json(await usePostgres()));
app.get("/throw", async () => {
  await sleep(1);
  throw new RangeError("no such shelf");
});

export default app;
