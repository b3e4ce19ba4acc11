// Issues tokens, and finds the user of a request.

import { and, eq } from "drizzle-orm";
import type { Context } from "hono";
import { sign, verify } from "hono/jwt";
import * as z from "zod";
import { config } from "./bookshop/index.js";
import { db } from "./database.js";
import { fail } from "./http.js";
import { type User, users } from "./schema.js";

const TOKEN_SECONDS = 7 * 24 * 60 * 60;
const KEY_LENGTH_MIN = 32;
const Claims = z.object({ sub: z.coerce.number(), version: z.number(), exp: z.number() });

function key(): string {
  const key = config.required("token-key").trim();
  if (key.length < KEY_LENGTH_MIN) throw new Error(`token-key must have at least ${KEY_LENGTH_MIN} random characters`);
  return key;
}

export function issueToken(user: User): Promise<string> {
  const exp = Math.floor(Date.now() / 1000) + TOKEN_SECONDS;
  return sign({ sub: String(user.id), version: user.tokenVersion, exp }, key(), "HS256");
}

/** Returns nothing for a request without a token. An invalid token is an error. */
export async function optionalUser(c: Context): Promise<User | undefined> {
  const header = c.req.header("Authorization");
  if (!header) return undefined;
  const invalid = () => fail(401, "the token is invalid or has expired");
  const claims = await verify(header.replace(/^Token /i, ""), key(), "HS256").then(Claims.parse).catch(invalid);
  const user = await db.select().from(users).where(and(eq(users.id, claims.sub), eq(users.tokenVersion, claims.version))).get();
  return user ?? invalid();
}

export async function requireUser(c: Context): Promise<User> {
  return (await optionalUser(c)) ?? fail(401, "send the header Authorization: Token TOKEN");
}
