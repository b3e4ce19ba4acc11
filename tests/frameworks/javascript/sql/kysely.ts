// Checks of the dialect for Kysely.

import { type Generated, Kysely, SqliteAdapter, SqliteIntrospector, SqliteQueryCompiler } from "kysely";
import { kyselyDialect, sqlite } from "./bookshop/index.js";
import { equal, fails, hasAuthors, yieldToOthers } from "./check.js";

type Tables = { authors: { id: Generated<number>; name: string } };

const db = new Kysely<Tables>({ dialect: kyselyDialect(sqlite(), { SqliteAdapter, SqliteIntrospector, SqliteQueryCompiler }) });
const add = (to: Kysely<Tables>, name: string) => to.insertInto("authors").values({ name }).executeTakeFirstOrThrow();

export async function statements() {
  const { insertId, numInsertedOrUpdatedRows } = await add(db, "Ann");
  equal([insertId, numInsertedOrUpdatedRows], [2n, 1n]);
  equal(await db.updateTable("authors").set({ name: "Bob" }).where("id", "=", 2).returningAll().execute(), [{ id: 2, name: "Bob" }]);
  const streamed = [];
  for await (const { name } of db.selectFrom("authors").select("name").orderBy("id").stream()) streamed.push(name);
  equal(streamed, ["Austen", "Bob"]);
  equal((await db.introspection.getTables()).find(({ name }) => name === "authors")?.columns.map(({ name }) => name), ["id", "name"]);
}

export async function transactions() {
  const undone = db.transaction().execute(async (tx) => {
    await add(tx, "X");
    await yieldToOthers();
    await add(tx, "X");
  });
  await Promise.all([fails(() => undone, /^refused 2067/), yieldToOthers().then(() => add(db, "Ann")), db.transaction().execute((tx) => add(tx, "Bob"))]);
  await fails(() => db.transaction().setAccessMode("read only").execute((tx) => add(tx, "Y")), /^refused/);
  hasAuthors("Ann", "Bob");
}

export async function savepoints() {
  const tx = await db.startTransaction().execute();
  await add(tx, "Ann");
  const saved = await tx.savepoint('a "b"').execute();
  await add(saved, "Bob");
  await saved.rollbackToSavepoint('a "b"').execute();
  await saved.releaseSavepoint('a "b"').execute();
  await tx.commit().execute();
  hasAuthors("Ann");
}
