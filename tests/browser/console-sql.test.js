// The console's SQL view. The shop has no SQL database, so these tests start their own two hosts.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { SOON, program } from "./console.js";
import { DESKTOP, PHONE, assertFits, picture, visitAt } from "./shop.js";

const FIXTURE = resolve(process.env.COMPONENTS ?? "../../target/wasm32-wasip2/component", "fixture_sql.wasm");
const MARKUP = "<img src=x onerror=alert(1)>";
const ODD_TABLE = 'odd "name"; <b>?&#%';
const SCHEMA = `
  CREATE TABLE books (id INTEGER PRIMARY KEY, title TEXT NOT NULL, price REAL, cover BLOB);
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100)
    INSERT INTO books SELECT i, 'Volume ' || i, i * 1.25, iif(i % 3, randomblob(i), NULL) FROM n;
  CREATE VIEW cheap AS SELECT title FROM books WHERE price < 2;
  CREATE TABLE "odd ""name""; <b>?&#%" ("a ""b"" <i>");
  INSERT INTO "odd ""name""; <b>?&#%" VALUES
    (NULL), ('NULL'), (''), ('${MARKUP}'), (x'00ff'), (x''), (zeroblob(2000)), (9007199254740993), (1.0), (printf('%.300c', 'é'))`;
const SECRET = "kept-from-readers";
/** Takes several times the threshold for slow statements, even on a fast machine. */
const SLOW = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1500000) SELECT count(*), ?1, '${SECRET}' FROM n`;
const SLOW_SHOWN = "WITH RECURSIVE n(i) AS (SELECT ? UNION ALL SELECT i + ? FROM n WHERE i < ?) SELECT count(*), ?1, ? FROM n";

/** @type {{name: string, http: string, peer: string, api: string, admin: string}[]} */
let hosts;
/** @type {import("node:child_process").ChildProcess} */
let cluster;
/** @type {string} */
let directory;

/** @param {number} count @returns {Promise<string[]>} */
async function freeAddresses(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${server.address().port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

/** Has the fixture run one step on a host. @param {{api: string}} host @param {string} step @param {string} service */
async function run({ api }, step, service = "library") {
  const { stdout } = await promisify(execFile)(program, ["call", `${service}.run`, '"default"', `[${step}]`, "--api", api]);
  assert.match(stdout, /^\[\s*ok\(/);
}

/** Runs `visit` on a view of the first host's console. */
const watch = (options, view, visit, expected) => visitAt(`http://${hosts[0].admin}/#/${view}`, options, visit, expected);

const rowsOf = (page) => page.getByRole("region", { name: "Rows", exact: true });

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "console-sql-"));
  const addresses = await freeAddresses(8);
  hosts = ["alpha", "beta"].map((name) => ({ name, http: addresses.pop(), peer: addresses.pop(), api: addresses.pop(), admin: addresses.pop() }));
  const sections = hosts.map((host) => ["[[host]]", ...Object.entries(host).map(([key, value]) => `${key} = "${value}"`)].join("\n"));
  const file = join(directory, "cluster.toml");
  await writeFile(file, `[cluster]
name = "library"
${sections.join("\n")}
[database.books]
replicas = 1
hosts = ["alpha"]
limits = { cpu = "60s" }
[service.library]
wasm = ${JSON.stringify(FIXTURE)}
databases = { default = "books" }
limits = { time = "60s" }
[service.ledger]
wasm = ${JSON.stringify(FIXTURE)}
replicated = { replicas = 1 }
hosts = ["beta"]
`);
  cluster = spawn(program, ["run", file], { stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  cluster.stderr.on("data", (text) => (log += text));
  for (const { admin } of hosts) {
    while (!(await fetch(`http://${admin}/readyz`).catch(() => null))?.ok) {
      assert.equal(cluster.exitCode, null, log);
      await pause(50);
    }
  }
  await run(hosts[0], `script(${JSON.stringify(SCHEMA)})`);
}, { timeout: 300_000 });

after(async () => {
  if (cluster?.kill()) {
    await once(cluster, "exit");
  }
  await rm(directory, { recursive: true, force: true });
});

test("the keyboard opens a database and pages through a table", () =>
  watch(DESKTOP, "sql", async (page) => {
    await page.getByRole("region", { name: "Databases" }).getByRole("link", { name: "books" }).press("Enter", SOON);
    await page.getByText("Rows 1 to 50").waitFor(SOON);
    assert.deepEqual(await rowsOf(page).getByRole("columnheader").allTextContents(), ["id INTEGER, primary key", "title TEXT, not null", "price REAL", "cover BLOB"]);
    await picture(page, "console-sql-rows");
    await page.getByRole("link", { name: "Next" }).press("Enter");
    await page.getByText("Rows 51 to 100").waitFor(SOON);
    await page.getByRole("link", { name: "Next", disabled: true }).and(page.locator(":focus")).waitFor();
    await page.keyboard.press("Shift+Tab");
    await page.keyboard.press("Enter");
    await rowsOf(page).getByRole("cell", { name: "Volume 1", exact: true }).waitFor(SOON);
    await page.getByRole("link", { name: "cheap view" }).press("Enter");
    await page.getByText("Rows 1 to 1", { exact: true }).waitFor(SOON);
  }));

test("names and values stay text, and NULL and blobs look different from text", () =>
  watch({ ...PHONE, colorScheme: "dark" }, "sql/books", async (page) => {
    await page.getByRole("link", { name: ODD_TABLE }).click(SOON);
    await page.getByText("Rows 1 to 10").waitFor(SOON);
    const rows = rowsOf(page);
    assert.deepEqual(await rows.getByRole("columnheader").allTextContents(), ['a "b" <i> any type']);
    assert.deepEqual(await rows.getByRole("cell").allTextContents(), [
      "NULL", "NULL", "empty text", MARKUP, "blob, 2 bytes 00FF", "blob, 0 bytes ", `blob, 2,000 bytes ${"00".repeat(16)}…`, "9007199254740993", "1.0", `${"é".repeat(200)}… 600 bytes`,
    ]);
    assert.equal(await rows.locator(".tag", { hasText: "NULL" }).count(), 1);
    await assertFits(page);
    await picture(page, "console-sql-values");
  }));

test("an unknown table, an unknown database and read-only access are explained", () =>
  watch(DESKTOP, "sql/books?table=absent&page=-1", async (page) => {
    await page.getByText("No such table").waitFor(SOON);
    await page.goto(`http://${hosts[0].admin}/#/sql/absent`);
    await page.getByText("Cannot read the database").waitFor(SOON);
    // The user who runs a host is always its operator, so the test supplies a reader's response.
    await page.route("**/query", (route) => route.fulfill({ status: 403, json: { error: { code: "not-allowed", message: "" } } }));
    await page.goto(`http://${hosts[0].admin}/#/sql/books`);
    await page.reload();
    await page.getByText("Only operators can browse tables").waitFor(SOON);
  }, /status of 40[34]/));

test("the trace of a replicated service shows the statements on its own database", async () => {
  const insert = `query({text: "INSERT INTO notes VALUES (?)", parameters: [text("${SECRET}")], names: []})`;
  await run(hosts[0], `script("CREATE TABLE notes (text)"), ${insert}`, "ledger");
  const ask = async (path) => (await fetch(`http://${hosts[0].admin}/v1/${path}`)).json();
  const { trace } = (await ask("traces")).latest.find(({ service }) => service === "ledger");
  const { calls } = await ask(`traces/${trace}`);
  assert.deepEqual(calls.map((call) => call.function), ["run", "CREATE TABLE notes (text)", "INSERT INTO notes VALUES (?)"]);
});

test("slow statements of all hosts and their traces are shown without values", async () => {
  for (const host of hosts) {
    await run(host, `query({text: "${SLOW}", parameters: [text("${SECRET}")], names: []})`);
  }
  await watch(DESKTOP, "sql", async (page) => {
    const row = page.getByRole("row").filter({ hasText: SLOW_SHOWN });
    await row.waitFor(SOON);
    assert.deepEqual((await row.getByRole("cell").allTextContents()).slice(0, 4), [SLOW_SHOWN, "library", "alpha, beta", "2"]);
    await picture(page, "console-sql");
    await page.getByRole("link", { name: "Traces" }).click();
    await page.getByRole("row").filter({ hasText: "run library" }).first().getByRole("link").click(SOON);
    await page.getByRole("region", { name: "Calls", exact: true }).getByRole("link", { name: SLOW_SHOWN }).click(SOON);
    await page.getByRole("heading", { name: SLOW_SHOWN }).waitFor();
    await assertFits(page);
    await picture(page, "console-sql-trace");
    const trace = page.url().match(/[0-9a-f]{32}/)[0];
    for (const path of [`traces/${trace}`, "slow-statements", "logs"]) {
      for (const { admin } of hosts) {
        const response = await fetch(`http://${admin}/v1/${path}`);
        assert.ok(response.ok && !(await response.text()).includes(SECRET), path);
      }
    }
  });
});
