// The comments on an article, newest first.

import { and, desc, eq } from "drizzle-orm";
import { Hono } from "hono";
import * as z from "zod";
import { optionalUser, requireUser } from "../auth.js";
import { db, type Queries, transaction } from "../database.js";
import { fail, page, readBody, requiredText, validate } from "../http.js";
import { comments, type User, users } from "../schema.js";
import { findArticle, profileView } from "../views.js";

const Draft = z.object({ comment: z.object({ body: requiredText(5000) }) });
const Page = page();

function select(queries: Queries, viewer: User | undefined) {
  // The API has `updatedAt`, but no way to edit a comment.
  const view = { id: comments.id, createdAt: comments.createdAt, updatedAt: comments.createdAt, body: comments.body, author: profileView(viewer) };
  return queries.select(view).from(comments).innerJoin(users, eq(users.id, comments.authorId));
}

export const commentRoutes = new Hono();

commentRoutes.get("/articles/:slug/comments", async (c) => {
  const { limit, offset } = validate(Page, c.req.query());
  const viewer = await optionalUser(c);
  const article = await findArticle(db, c.req.param("slug"));
  const found = await select(db, viewer).where(eq(comments.articleId, article.id)).orderBy(desc(comments.id)).limit(limit).offset(offset);
  return c.json({ comments: found });
});

commentRoutes.post("/articles/:slug/comments", async (c) => {
  const user = await requireUser(c);
  const { body } = (await readBody(c, Draft)).comment;
  const comment = await transaction(async (tx) => {
    const article = await findArticle(tx, c.req.param("slug"));
    const row = { articleId: article.id, authorId: user.id, body, createdAt: new Date() };
    const { id } = await tx.insert(comments).values(row).returning({ id: comments.id }).get();
    return select(tx, user).where(eq(comments.id, id)).get();
  });
  return c.json({ comment });
});

commentRoutes.delete("/articles/:slug/comments/:id{[0-9]+}", async (c) => {
  const user = await requireUser(c);
  await transaction(async (tx) => {
    const article = await findArticle(tx, c.req.param("slug"));
    const isNamed = and(eq(comments.articleId, article.id), eq(comments.id, Number(c.req.param("id"))));
    const comment = await tx.select({ authorId: comments.authorId }).from(comments).where(isNamed).get();
    if (!comment) fail(404, "there is no such comment");
    if (comment.authorId !== user.id) fail(403, "only its author can delete a comment");
    await tx.delete(comments).where(isNamed);
  });
  return c.body(null, 204);
});
