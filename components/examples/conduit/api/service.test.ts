import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { PlatformError, sqlite } from "./bookshop/index.js";
import { fakes } from "./bookshop/testing.js";
import { db, transaction } from "./database.js";
import { users } from "./schema.js";
import app from "./service.js";

async function send(method: string, path: string, token?: string, body?: unknown) {
  const headers = token ? { Authorization: `Token ${token}` } : undefined;
  const response = await app.request(`/api${path}`, { method, headers, body: JSON.stringify(body) });
  return { status: response.status, ...(response.status === 204 ? {} : await response.json()) };
}

const account = (username: string) => ({ user: { username, email: `${username}@example.com`, password: "long enough" } });
const register = async (username: string): Promise<string> => (await send("POST", "/users", undefined, account(username))).user.token;

async function publish(token: string, title: string, tagList: string[] = []) {
  const { article } = await send("POST", "/articles", token, { article: { title, description: "About", body: "Text", tagList } });
  return `/articles/${article.slug}`;
}

beforeEach(() => {
  fakes.reset();
  fakes.config["token-key"] = crypto.randomUUID();
  fakes.migrate("migrations");
});

test("rejects invalid and taken accounts", async () => {
  await register("ann");
  const { user } = account("bob");
  for (const change of [{ username: "ann" }, { email: "ANN@example.com" }, { username: "a/b" }, { email: "bob" }, { password: "short" }]) {
    assert.equal((await send("POST", "/users", undefined, { user: { ...user, ...change } })).status, 422);
  }
  assert.equal((await send("POST", "/users/login", undefined, { user })).status, 401);
  assert.equal((await send("POST", "/users", undefined, "x".repeat(300_000))).status, 413);
});

test("a token ends with a new password, a new key or a week", async (t) => {
  const first = await register("ann");
  const second = (await send("PUT", "/user", first, { user: { password: "even longer" } })).user.token;
  assert.deepEqual([(await send("GET", "/user", first)).status, (await send("GET", "/user", second)).status], [401, 200]);
  const later = Date.now() + 7 * 24 * 3600 * 1000;
  const clock = t.mock.method(Date, "now", () => later);
  assert.equal((await send("GET", "/user", second)).status, 401);
  clock.mock.restore();
  fakes.config["token-key"] = crypto.randomUUID();
  assert.equal((await send("GET", "/user", second)).status, 401);
});

test("filters and pages articles", async () => {
  const [ann, bob] = [await register("ann"), await register("bob")];
  const emma = await publish(ann, "Emma", ["novel", "classic", "novel"]);
  await publish(bob, "Odes", ["classic"]);
  await publish(ann, "Emma");
  await send("POST", `${emma}/favorite`, bob);
  await send("POST", "/profiles/ann/follow", bob);
  const check = async (query: string, titles: string[], total: number) => {
    const { articles, articlesCount } = await send("GET", `/articles${query}`, bob);
    assert.deepEqual([articles.map((it: { title: string }) => it.title), articlesCount], [titles, total]);
  };
  await check("?limit=1&offset=1", ["Odes"], 3);
  await check("?tag=classic", ["Odes", "Emma"], 2);
  await check("?tag=classic&author=bob", ["Odes"], 1);
  await check("?favorited=ann", [], 0);
  await check("/feed", ["Emma", "Emma"], 2);
  const [{ tagList, favorited, favoritesCount, author }] = (await send("GET", "/articles?favorited=bob", bob)).articles;
  assert.deepEqual([tagList, favorited, favoritesCount, author.following], [["classic", "novel"], true, 1, true]);
  assert.deepEqual([(await send("GET", "/profiles/ann", bob)).profile.following, (await send("GET", "/profiles/ann")).profile.following], [true, false]);
  assert.deepEqual((await send("GET", "/tags")).tags, ["classic", "novel"]);
  for (const query of ["limit=101", "limit=0", "offset=10001", "offset=x"]) assert.equal((await send("GET", `/articles?${query}`)).status, 422);
});

test("only authors change articles and comments", async () => {
  const [ann, bob] = [await register("ann"), await register("bob")];
  const emma = await publish(ann, "Emma", ["novel"]);
  const { comment } = await send("POST", `${emma}/comments`, bob, { comment: { body: "Good" } });
  assert.equal((await send("PUT", emma, bob, { article: { body: "Mine" } })).status, 403);
  assert.equal((await send("DELETE", emma, bob)).status, 403);
  assert.equal((await send("DELETE", `${emma}/comments/${comment.id}`, ann)).status, 403);
  const { article } = await send("PUT", emma, ann, { article: { title: "Persuasion", tagList: ["late"] } });
  assert.deepEqual([article.tagList, (await send("GET", emma)).status], [["late"], 404]);
  assert.equal((await send("DELETE", `/articles/${article.slug}`, ann)).status, 204);
  assert.deepEqual(sqlite().query("SELECT 1 FROM comments UNION SELECT 1 FROM tags"), []);
});

test("repeats an aborted transaction at most five times", async () => {
  const abortedTimes = (times: number) =>
    transaction(async (tx) => {
      await tx.insert(users).values({ username: "ann", email: "ann@example.com", passwordHash: "" });
      if (times-- > 0) throw new PlatformError("the leader changed", "aborted");
    });
  await assert.rejects(abortedTimes(5), /the leader changed/);
  await abortedTimes(4);
  assert.equal(await db.$count(users), 1);
});
