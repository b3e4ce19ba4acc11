// Registration, login and the user's own account.

import { and, eq, ne, sql } from "drizzle-orm";
import { Hono } from "hono";
import * as z from "zod";
import { issueToken, requireUser } from "../auth.js";
import { passwords } from "../bookshop/index.js";
import { db, type Queries, transaction } from "../database.js";
import { fail, readBody } from "../http.js";
import { type User, users } from "../schema.js";

const Credentials = z.object({ email: z.string().trim().toLowerCase().max(254), password: z.string().max(256) });
const Account = z.object({
  username: z.string().regex(/^\w[\w.-]{0,63}$/, "use 1 to 64 letters, digits, underscores, dots or hyphens"),
  email: Credentials.shape.email.pipe(z.email()),
  password: Credentials.shape.password.min(8),
});
const Profile = z.object({
  bio: z.string().max(2000).nullable(),
  image: z.url({ protocol: /^https?$/ }).max(2000).or(z.literal("")).nullable(),
});

const Login = z.object({ user: Credentials });
const Registration = z.object({ user: Account });
const Changes = z.object({ user: Account.extend(Profile.shape).partial() });

async function show(user: User) {
  const { email, username, bio, image } = user;
  return { user: { email, username, bio, image, token: await issueToken(user) } };
}

/** Transactions are serializable, so nobody can take a name between this check and the write. */
async function requireFree(tx: Queries, wanted: { username?: string; email?: string }, owner?: User) {
  for (const field of ["username", "email"] as const) {
    const value = wanted[field];
    if (value && (await tx.$count(users, and(eq(users[field], value), owner && ne(users.id, owner.id))))) fail(422, `${field} is already taken`);
  }
}

export const userRoutes = new Hono();

userRoutes.post("/users", async (c) => {
  const { password, ...account } = (await readBody(c, Registration)).user;
  // Hashing is slow by design, so it happens before the transaction takes the write lock.
  const passwordHash = passwords.hash(password);
  const user = await transaction(async (tx) => {
    await requireFree(tx, account);
    return tx.insert(users).values({ ...account, passwordHash }).returning().get();
  });
  return c.json(await show(user), 201);
});

userRoutes.post("/users/login", async (c) => {
  const { email, password } = (await readBody(c, Login)).user;
  const user = await db.select().from(users).where(eq(users.email, email)).get();
  // An unknown address takes as long as a wrong password.
  if (!user) passwords.hash(password);
  if (!user || !passwords.verify(password, user.passwordHash)) fail(401, "the email or password is wrong");
  if (passwords.needsRehash(user.passwordHash)) {
    const passwordHash = passwords.hash(password);
    const isUnchanged = and(eq(users.id, user.id), eq(users.passwordHash, user.passwordHash));
    await transaction((tx) => tx.update(users).set({ passwordHash }).where(isUnchanged));
  }
  return c.json(await show(user));
});

userRoutes.get("/user", async (c) => c.json(await show(await requireUser(c))));

userRoutes.put("/user", async (c) => {
  const user = await requireUser(c);
  const { password, ...fields } = (await readBody(c, Changes)).user;
  // A new password revokes all earlier tokens.
  const changes = password ? { ...fields, passwordHash: passwords.hash(password), tokenVersion: sql`${users.tokenVersion} + 1` } : fields;
  if (Object.keys(changes).length === 0) fail(422, "user: there is nothing to change");
  const changed = await transaction(async (tx) => {
    await requireFree(tx, fields, user);
    return tx.update(users).set(changes).where(eq(users.id, user.id)).returning().get();
  });
  return c.json(await show(changed));
});
