// Connects Drizzle to the replicated database.

import { drizzle } from "drizzle-orm/d1";
import type { BaseSQLiteDatabase } from "drizzle-orm/sqlite-core";
import { isRetryable, platformCause, sqlite } from "./bookshop/index.js";

const ATTEMPTS_MAX = 5;

export const db = drizzle(sqlite("default"), { casing: "snake_case" });

/** The database or a transaction. */
export type Queries = BaseSQLiteDatabase<"async", unknown>;

/**
 * Runs `work` in a transaction. If the leader dies before the commit, the transaction has no effect
 * and `work` runs again, so it must change nothing but the database.
 */
export async function transaction<T>(work: (tx: Queries) => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await db.transaction(work);
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !isRetryable(error)) throw error;
      // The host waits for the new leader and for the write lock, so no pause is needed here.
      console.warn(`repeating a transaction: ${platformCause(error)?.message}`);
    }
  }
}
