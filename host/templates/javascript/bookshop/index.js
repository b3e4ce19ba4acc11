// The platform's library. In a unit test it works on the fakes that testing.js controls.
//
// Except for SQLite's, all functions are synchronous. They throw a `PlatformError` if the host reports a failure.

export * as config from "./library/config.js";
export { PlatformError } from "./library/errors.js";
export * as metrics from "./library/metrics.js";
export * as passwords from "./library/passwords.js";
export { Database, database } from "./library/postgres.js";
export { service } from "./library/services.js";
export { isRetryable, platformCause } from "./library/sqlite/calls.js";
export { SqliteDatabase, SqliteTransaction, sqlite } from "./library/sqlite/database.js";
export { kyselyDialect } from "./library/sqlite/kysely.js";
export { PreparedStatement } from "./library/sqlite/statements.js";
export { Store, store } from "./library/store.js";
