// Checks of the library's own API.

import { isRetryable, sqlite } from "./bookshop/index.js";
import { equal, fails, hasAuthors, yieldToOthers } from "./check.js";

const db = sqlite();
const INSERT = "INSERT INTO authors (name) VALUES (?)";
const insert = db.prepare(INSERT);

export async function values() {
  const echo = (value: any) => db.prepare("SELECT ?1, typeof(?1)").bind(value).raw();
  const bytes = Uint8Array.of(0, 255, 7);
  equal(await echo(null), [[null, "null"]]);
  equal(await echo(true), [[1, "integer"]]);
  equal(await echo(-3), [[-3, "integer"]]);
  equal(await echo(1.5), [[1.5, "real"]]);
  equal(await echo(7n), [[7, "integer"]]);
  for (const large of [2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)]) equal(await echo(large), [[large, "integer"]]);
  for (const text of ["", "\ufeffTšehhov 📚'; --"]) equal(await echo(text), [[text, "text"]]);
  equal(await db.prepare("SELECT hex(?)").bind("a\0b").raw(), [["610062"]]);
  equal(await echo(new Date(0)), [["1970-01-01T00:00:00.000Z", "text"]]);
  equal(await echo(bytes.buffer), [[bytes, "blob"]]);
  equal(await echo(bytes.subarray(1)), [[Uint8Array.of(255, 7), "blob"]]);
  equal(await echo(new Uint8Array()), [[new Uint8Array(), "blob"]]);
  await fails(() => insert.bind("Ann", undefined as any), /TypeError: SQL parameter 2 is undefined; pass null/);
  await fails(() => echo([1]), /parameter 1 has the unsupported type object/);
  await fails(() => echo(2n ** 63n), /does not fit/);
  await fails(() => echo(NaN), /is NaN/);
}

export async function results() {
  const { success, meta } = await insert.bind("Ann").run();
  equal([success, meta.changes, meta.last_row_id], [true, 1, 2]);
  const select = db.prepare("SELECT id, name FROM authors WHERE name = :name AND ':no ?' != @name");
  const [ann, nobody] = [select.bind({ name: "Ann" }), select.bind({ ":name": "Nobody" })];
  equal([await ann.first(), await ann.first("id"), await nobody.first()], [{ id: 2, name: "Ann" }, 2, null]);
  equal([(await ann.all()).results, (await ann.all()).meta.changes], [[{ id: 2, name: "Ann" }], 0]);
  equal(await nobody.raw({ columnNames: true }), [["id", "name"]]);
  await fails(() => ann.first("age"), /no column age; it has id, name/);
  equal((await db.exec("\ufeffINSERT INTO authors (name)\r\nVALUES ('B;b');\r\n-- done\r\nDELETE FROM authors WHERE id = 2;")).changes, 2);
  equal(db.execute(INSERT, ["Cy"]), 1);
  hasAuthors("B;b", "Cy");
}

export async function errors() {
  await fails(() => insert.bind("Austen").run(), /^refused 2067 SQLITE_CONSTRAINT_UNIQUE .*authors.name/);
  await fails(() => db.exec("INSERT INTO books (authorId, name) VALUES (9, '')"), /^refused 787 SQLITE_CONSTRAINT_FOREIGNKEY/);
  await fails(() => db.prepare("SELEC 1").all(), /^refused 1 SQLITE_ERROR .*syntax error/);
  await fails(() => insert.run(), /^refused/);
  await fails(() => db.exec("COMMIT"), /no transaction is open/);
  await fails(() => db.begin("later" as any), /later is not a transaction mode/);
  equal(await insert.bind("Austen").run().catch(isRetryable), false);
}

export async function batches() {
  await fails(() => db.batch([insert.bind("Ann"), insert.bind("Ann")]), /UNIQUE/);
  await fails(() => db.batch([sqlite("other").prepare("SELECT 1")]), /statement 1 of the batch/);
  hasAuthors();
  const [added, counted] = await db.batch([insert.bind("Ann"), db.prepare("SELECT count(*) AS n FROM authors")]);
  equal([added.meta.changes, counted.results, await db.batch([])], [1, [{ n: 2 }], []]);
}

export async function transactions() {
  const ended = await db.transaction(async (tx) => {
    await tx.batch([insert.bind("Ann")]);
    await fails(() => tx.execute(INSERT, ["Ann"]), /UNIQUE/);
    await fails(() => tx.transaction(async () => [tx.execute(INSERT, ["Bob"]), await tx.prepare(INSERT).bind("Bob").run()]), /UNIQUE/);
    tx.transaction(() => tx.execute(INSERT, ["Cy"]));
    hasAuthors();
    return tx;
  });
  await fails(() => ended.query("SELECT 1"), /the transaction has ended/);
  await fails(() => db.transactionSync((tx) => [tx.execute(INSERT, ["Dee"]), tx.execute(INSERT, ["Dee"])]), /UNIQUE/);
  await fails(() => db.transaction((tx) => tx.execute(INSERT, ["Eve"]), "read-only"), /^refused/);
  db.transactionSync((tx) => tx.execute(INSERT, ["Fay"]), "deferred");
  hasAuthors("Ann", "Cy", "Fay");
}

export async function endedTransactionsRunNothing() {
  const tx = await db.begin();
  await fails(() => tx.execute("INSERT OR ROLLBACK INTO authors (name) VALUES ('Austen')"), /UNIQUE/);
  equal(await tx.prepare(INSERT).bind("Ann").run().catch(isRetryable), true);
  await fails(() => tx.commit(), /^aborted/);
  hasAuthors();
}

export async function concurrentTasksTakeTurns() {
  const append = () =>
    db.transaction(async (tx) => {
      const count = await tx.prepare("SELECT count(*) AS n FROM authors").first<number>("n");
      await yieldToOthers();
      tx.execute(INSERT, [`Author ${count}`]);
    });
  const undone = db.transaction(async (tx) => {
    await yieldToOthers();
    await fails(() => db.execute(INSERT, ["Ann"]), /^busy .*another transaction of this call/);
    tx.execute(INSERT, ["Austen"]);
  });
  await Promise.all([fails(() => undone, /UNIQUE/), db.exec("UPDATE authors SET name = 'Jane'"), append(), append()]);
  hasAuthors("Author 1", "Author 2");
}

export async function aDeadlockIsAnError() {
  await fails(() => db.transaction(() => insert.bind("Ann").run()), /^busy .*use the transaction's object/);
  await insert.bind("Bob").run();
  hasAuthors("Bob");
}
