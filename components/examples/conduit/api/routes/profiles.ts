// Public profiles, and who follows whom.

import { and, eq } from "drizzle-orm";
import { Hono } from "hono";
import { optionalUser, requireUser } from "../auth.js";
import { db, type Queries, transaction } from "../database.js";
import { fail } from "../http.js";
import { follows, type User, users } from "../schema.js";
import { profileView } from "../views.js";

async function find(queries: Queries, username: string, viewer: User | undefined) {
  const found = await queries.select({ id: users.id, profile: profileView(viewer) }).from(users).where(eq(users.username, username)).get();
  return found ?? fail(404, "there is no such user");
}

export const profileRoutes = new Hono();

profileRoutes.get("/profiles/:username", async (c) => {
  const { profile } = await find(db, c.req.param("username"), await optionalUser(c));
  return c.json({ profile });
});

profileRoutes.on(["POST", "DELETE"], "/profiles/:username/follow", async (c) => {
  const user = await requireUser(c);
  const following = c.req.method === "POST";
  const profile = await transaction(async (tx) => {
    const { id, profile } = await find(tx, c.req.param("username"), user);
    if (id === user.id) fail(422, "you cannot follow yourself");
    if (following) await tx.insert(follows).values({ followerId: user.id, followedId: id }).onConflictDoNothing();
    else await tx.delete(follows).where(and(eq(follows.followerId, user.id), eq(follows.followedId, id)));
    return { ...profile, following };
  });
  return c.json({ profile });
});
