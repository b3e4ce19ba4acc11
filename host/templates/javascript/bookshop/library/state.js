// What the fakes hold. A test reaches it through testing.js.

import { eraseAll, migrate } from "./sqlite/fake.js";

/** @typedef {(statement: string, parameters: any[]) => Record<string, any>[] | number | void} SqlHandler Returns rows, or how many it affected. */

class Fakes {
  /** @type {Record<string, string>} The service's `config` table. */
  config = {};
  /** @type {Map<string, Map<string, Uint8Array>>} The values of each store. */
  stores = new Map();
  /** @type {Record<string, SqlHandler>} A handler for each PostgreSQL database. It also gets `BEGIN`, `COMMIT` and `ROLLBACK`. */
  databases = {};
  /** @type {Record<string, object>} The functions of other services, under the names that the code passes to `service`. */
  services = {};
  /** @type {{ kind: string, name: string, value: number, labels: Record<string, string> }[]} What the code has recorded. */
  metrics = [];
  resets = 0;

  /**
   * Applies the `.sql` files of a directory to an SQLite database, in order.
   * @param {string} directory Relative to the service's directory.
   */
  migrate(directory, database = "default") {
    migrate(database, directory);
  }

  /** Forgets everything. Call it before each test. */
  reset() {
    eraseAll();
    Object.assign(this, new Fakes(), { resets: this.resets + 1 });
  }
}

export const fakes = new Fakes();
