// Checks of Drizzle's D1 driver.

import { Buffer } from "buffer";
import { eq, sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/d1";
import { sqlite } from "./bookshop/index.js";
import { equal, fails, hasAuthors, yieldToOthers } from "./check.js";
import * as schema from "./schema.js";

globalThis.Buffer ??= Buffer;

const { authors, books } = schema;
const db = drizzle(sqlite(), { schema });

export async function rebuildingATableKeepsItsChildren() {
  const found = await db.query.authors.findMany({ with: { books: { columns: { name: true } } } });
  equal(found, [{ id: 1, name: "Austen", books: [{ name: "Emma" }] }]);
}

export async function columnTypes() {
  const book = { id: 2, authorId: 1, name: "Persuasion", isSold: true, printed: new Date(5000), details: { pages: [1] }, cover: Buffer.from([0, 255]) };
  equal(await db.insert(books).values(book).returning(), [book]);
  equal((await db.delete(books).where(eq(books.id, 2))).meta.changes, 1);
}

export async function joinsInABatch() {
  const join = db.select({ author: authors.name, book: books.name }).from(books).innerJoin(authors, eq(authors.id, books.authorId));
  equal([await join, ...(await db.batch([join]))], Array(2).fill([{ author: "Austen", book: "Emma" }]));
}

export async function nestedTransactions() {
  await db.transaction(async (tx) => {
    await tx.insert(authors).values({ name: "Ann" });
    const undone = tx.transaction(async (inner) => {
      await inner.transaction((innermost) => innermost.insert(authors).values({ name: "Bob" }));
      inner.rollback();
    });
    await fails(() => undone, /Rollback/);
    await tx.transaction((inner) => inner.insert(authors).values({ name: "Cy" }));
    await yieldToOthers();
    hasAuthors();
  });
  for (const behavior of ["deferred", "immediate", "exclusive"] as const) {
    const twice = () => db.transaction(async (tx) => [await tx.insert(authors).values({ name: "Dee" }), await tx.insert(authors).values({ name: "Dee" })], { behavior });
    await fails(twice, /^refused 2067/);
  }
  hasAuthors("Ann", "Cy");
}

export async function aFailedCommitKeepsItsErrorAndSparesTheNextTransaction() {
  const orphan = db.transaction(async (tx) => {
    await tx.run(sql`PRAGMA defer_foreign_keys = ON`);
    await tx.insert(books).values({ authorId: 9, name: "Orphan" });
    await tx.insert(authors).values({ name: "Ann" });
  });
  await Promise.all([fails(() => orphan, /^refused 787/), db.transaction((tx) => tx.insert(authors).values({ name: "Bob" }))]);
  hasAuthors("Bob");
}

export async function concurrentStatementsStayOutOfATransaction() {
  const undone = db.transaction(async (tx) => {
    for (const name of ["X", "Y", "Z"]) await tx.insert(authors).values({ name });
    tx.rollback();
  });
  const outside = async () => {
    for (const name of ["Ann", "Bob"]) await db.insert(authors).values({ name });
  };
  const append = () =>
    db.transaction(async (tx) => {
      const count = await tx.$count(authors);
      await yieldToOthers();
      await tx.insert(authors).values({ name: `Author ${count}` });
    });
  await Promise.all([fails(() => undone, /Rollback/), outside(), append(), append()]);
  hasAuthors("Ann", "Author 3", "Author 4", "Bob");
}
