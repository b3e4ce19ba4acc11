// Validates requests, and reports failures in RealWorld's format.

import type { Context } from "hono";
import { HTTPException } from "hono/http-exception";
import * as z from "zod";

const PAGE_SIZE_MAX = 100;
// SQLite reads every row that an offset skips.
const OFFSET_MAX = 10_000;

export const failure = (status: number, ...messages: string[]) => Response.json({ errors: { body: messages } }, { status });

export function fail(status: 401 | 403 | 404 | 413 | 422, ...messages: string[]): never {
  throw new HTTPException(status, { res: failure(status, ...messages) });
}

export function validate<T>(schema: z.ZodType<T>, input: unknown): T {
  const result = schema.safeParse(input);
  if (result.success) return result.data;
  fail(422, ...result.error.issues.map(({ path, message }) => `${path.join(".") || "body"}: ${message}`));
}

export async function readBody<T>(c: Context, schema: z.ZodType<T>): Promise<T> {
  return validate(schema, await c.req.json().catch(() => fail(422, "the body must be JSON")));
}

export const requiredText = (lengthMax: number) => z.string().trim().min(1).max(lengthMax);

/** Returns the schema of `?limit=…&offset=…`. */
export const page = (size = PAGE_SIZE_MAX) =>
  z.object({
    limit: z.coerce.number().int().min(1).max(PAGE_SIZE_MAX).default(size),
    offset: z.coerce.number().int().min(0).max(OFFSET_MAX).default(0),
  });
