// Lists the checks at `/`, and runs one at `/GROUP/NAME`.

import { sqlite } from "./bookshop/index.js";
import { fails, hasAuthors } from "./check.js";
import * as drizzle from "./drizzle.js";
import * as kysely from "./kysely.js";
import * as raw from "./raw.js";

const named = (group: string, module: Record<string, () => Promise<void>>) => Object.entries(module).map(([name, check]) => [`/${group}/${name}`, check] as const);

export const checks = new Map<string, () => Promise<void>>([...named("raw", raw), ...named("drizzle", drizzle), ...named("kysely", kysely)]);

const db = sqlite();
let abandoned = 0;

/** These need a host. */
const others: Record<string, () => Promise<unknown>> = {
  "/": async () => [...checks.keys()],
  "/unknown": () => fails(() => sqlite("other").query("SELECT 1"), /^not-configured .*databases/),
  // Returns how often this instance has left a transaction open.
  "/abandon": async () => {
    await db.prepare("UPDATE authors SET name = 'Austen' WHERE id = 1").run();
    hasAuthors();
    await db.exec("BEGIN");
    await db.prepare("INSERT INTO authors (name) VALUES ('Ann')").run();
    return ++abandoned;
  },
};

export default {
  async fetch(request: Request) {
    const { pathname } = new URL(request.url);
    const check = checks.get(pathname);
    try {
      if (!check) return Response.json((await others[pathname]()) ?? "ok");
      await check().finally(() => sqlite().exec("DELETE FROM authors WHERE id > 1; UPDATE authors SET name = 'Austen'"));
      return Response.json("ok");
    } catch (error) {
      console.error(error);
      return Response.json(String(error));
    }
  },
};
