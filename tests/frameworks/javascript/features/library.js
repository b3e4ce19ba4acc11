// Uses each part of the library. The fakes and the host must give the same results.

import { config, database, metrics, passwords, service, store } from "./bookshop/index.js";

const data = store();

/** @param {() => unknown} work */
function failure(work) {
  try {
    work();
  } catch (error) {
    return error;
  }
}

export function useLibrary() {
  for (const key of ["boo", "book", "book/1", "book/2", "books", "cook"]) data.setJson(key, { key });
  for (const key of ["count", "lock", "book/2"]) data.delete(key);
  data.set("bytes", Uint8Array.of(0, 255));
  data.set("text", "Tšehhov 📚");
  metrics.count("visits", 2, { shelf: "a" });
  metrics.add("borrowed", -3);
  metrics.set("stock", 1.5);
  metrics.observe("size", 4);
  const hash = passwords.hash("secret");
  return {
    config: [config.required("greeting"), config.get("absent") === undefined, failure(() => config.required("absent")).code],
    values: [data.get("text"), [...data.getBytes("bytes")], data.get("absent") === undefined, data.exists("book"), data.exists("book/2")],
    listed: [data.keys("book"), data.jsonEntries("book/")],
    counted: [data.increment("count"), data.increment("count", -3), failure(() => data.increment("text")).name],
    swapped: [data.compareAndSwap("lock", undefined, "1"), data.compareAndSwap("lock", undefined, "2"), data.compareAndSwap("lock", "1", "3")],
    updated: data.updateJson("lock", (value) => {
      // The first attempt loses to this write.
      if (value === 3) data.set("lock", "4");
      return value * 10;
    }),
    passwords: [passwords.verify("secret", hash), passwords.verify("other", hash), passwords.needsRehash(hash)],
    greeting: metrics.span("greet", () => service("greeter").greet("Ann")),
  };
}

export async function usePostgres() {
  const db = database();
  db.execute("DROP TABLE IF EXISTS books");
  db.execute("CREATE TABLE books (id bigint PRIMARY KEY, title text, price float8, sold boolean, cover bytea)");
  const insert = "INSERT INTO books VALUES ($1, $2, $3, $4, $5)";
  const affected = db.transaction((open) => open.execute(insert, [-1, "Emma", 9.5, true, null]));
  const refused = await db
    .transaction(async (open) => {
      open.execute(insert, [2, "Lost", 1, false, Uint8Array.of(1)]);
      await Promise.resolve();
      open.execute(insert, [-1, "Twice", 1, false, null]);
    })
    .catch((error) => [error instanceof Error, error.code, error.detail.code]);
  const [{ large }] = db.query("SELECT $1::bigint AS large", [2n ** 60n]);
  return { affected, refused, rows: db.query("SELECT * FROM books"), large: `${typeof large} ${large}` };
}
