// A dialect for Kysely. The caller passes Kysely's classes, so that the library does not depend on it.

/** @typedef {import("./database.js").SqliteTransaction} SqliteTransaction */
/** @typedef {import("./database.js").SqliteDatabase} SqliteDatabase */

/** Kysely gives each transaction a connection of its own, so concurrent statements never join it. */
class Connection {
  /** @type {SqliteTransaction | undefined} */
  transaction;

  /** @param {SqliteDatabase} database */
  constructor(database) {
    this.database = database;
  }

  /**
   * @param {{ sql: string, parameters: readonly any[] }} query
   * @returns {Promise<{ rows: any[], numAffectedRows: bigint, insertId?: bigint }>}
   */
  async executeQuery({ sql, parameters }) {
    const { results, meta } = await (this.transaction ?? this.database).prepare(sql).bind(...parameters).all();
    return { rows: results, numAffectedRows: BigInt(meta.changes), insertId: meta.changes && meta.last_row_id ? BigInt(meta.last_row_id) : undefined };
  }

  /**
   * The host returns a result as a whole, so the stream has one chunk.
   * @param {{ sql: string, parameters: readonly any[] }} query
   */
  async *streamQuery(query) {
    yield await this.executeQuery(query);
  }

  /** @param {"commit" | "rollback"} how */
  end(how) {
    try {
      this.transaction?.[how]();
    } finally {
      this.transaction = undefined;
    }
  }
}

/** @type {(command: string) => (connection: any, name: string) => Promise<void>} */
const savepoint = (command) => async (connection, name) => {
  await connection.executeQuery({ sql: `${command} "${name.replaceAll('"', '""')}"`, parameters: [] });
};

/** @param {SqliteDatabase} database */
const driver = (database) => ({
  init: async () => {},
  destroy: async () => {},
  acquireConnection: async () => new Connection(database),
  releaseConnection: async (/** @type {any} */ connection) => connection.end("rollback"),
  // Every transaction is serializable, which satisfies any isolation level.
  async beginTransaction(/** @type {any} */ connection, /** @type {{ accessMode?: string }} */ { accessMode }) {
    connection.transaction = await database.begin(accessMode === "read only" ? "read-only" : "immediate");
  },
  commitTransaction: async (/** @type {any} */ connection) => connection.end("commit"),
  rollbackTransaction: async (/** @type {any} */ connection) => connection.end("rollback"),
  savepoint: savepoint("SAVEPOINT"),
  rollbackToSavepoint: savepoint("ROLLBACK TO"),
  releaseSavepoint: savepoint("RELEASE"),
});

/**
 * Returns the `dialect` for `new Kysely`.
 * @template Adapter, Introspector, Compiler
 * @param {SqliteDatabase} database
 * @param {{ SqliteAdapter: new () => Adapter, SqliteIntrospector: new (db: any) => Introspector, SqliteQueryCompiler: new () => Compiler }} kysely These exports of the package.
 */
export function kyselyDialect(database, { SqliteAdapter, SqliteIntrospector, SqliteQueryCompiler }) {
  return {
    createAdapter: () => new SqliteAdapter(),
    createDriver: () => driver(database),
    createIntrospector: (/** @type {unknown} */ db) => new SqliteIntrospector(db),
    createQueryCompiler: () => new SqliteQueryCompiler(),
  };
}
