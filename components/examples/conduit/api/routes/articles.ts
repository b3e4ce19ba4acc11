// Single articles, and favorites.

import { and, eq } from "drizzle-orm";
import { Hono } from "hono";
import * as z from "zod";
import { optionalUser, requireUser } from "../auth.js";
import { db, type Queries, transaction } from "../database.js";
import { fail, readBody, requiredText } from "../http.js";
import { articles, favorites, tags, type User } from "../schema.js";
import { findArticle, showArticle } from "../views.js";

const Article = z.object({
  title: requiredText(200),
  description: requiredText(1000),
  body: requiredText(100_000),
  tagList: z.array(requiredText(50)).max(20).optional(),
});
const Draft = z.object({ article: Article });
const Changes = z.object({ article: Article.partial() });

/** The random part tells articles with the same title apart. */
function slugFor(title: string): string {
  const words = title.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  return [...words, crypto.randomUUID().slice(-12)].join("-");
}

async function findOwn(tx: Queries, slug: string, user: User) {
  const article = await findArticle(tx, slug);
  if (article.authorId !== user.id) fail(403, "only its author can change an article");
  return article;
}

async function addTags(tx: Queries, articleId: number, names: string[] = []) {
  if (names.length > 0) await tx.insert(tags).values(names.map((name) => ({ articleId, name }))).onConflictDoNothing();
}

export const articleRoutes = new Hono();

articleRoutes.post("/articles", async (c) => {
  const user = await requireUser(c);
  const { tagList, ...fields } = (await readBody(c, Draft)).article;
  const now = new Date();
  const row = { ...fields, slug: slugFor(fields.title), authorId: user.id, createdAt: now, updatedAt: now };
  const created = await transaction(async (tx) => {
    const { id } = await tx.insert(articles).values(row).returning({ id: articles.id }).get();
    await addTags(tx, id, tagList);
    return showArticle(tx, row.slug, user);
  });
  return c.json(created, 201);
});

articleRoutes.get("/articles/:slug", async (c) => c.json(await showArticle(db, c.req.param("slug"), await optionalUser(c))));

articleRoutes.put("/articles/:slug", async (c) => {
  const user = await requireUser(c);
  const { tagList, ...fields } = (await readBody(c, Changes)).article;
  const changed = await transaction(async (tx) => {
    const { id, title } = await findOwn(tx, c.req.param("slug"), user);
    const slug = fields.title && fields.title !== title ? slugFor(fields.title) : c.req.param("slug");
    await tx.update(articles).set({ ...fields, slug, updatedAt: new Date() }).where(eq(articles.id, id));
    if (tagList) await tx.delete(tags).where(eq(tags.articleId, id));
    await addTags(tx, id, tagList);
    return showArticle(tx, slug, user);
  });
  return c.json(changed);
});

articleRoutes.delete("/articles/:slug", async (c) => {
  const user = await requireUser(c);
  await transaction(async (tx) => {
    const { id } = await findOwn(tx, c.req.param("slug"), user);
    // Foreign keys delete its tags, favorites and comments.
    await tx.delete(articles).where(eq(articles.id, id));
  });
  return c.body(null, 204);
});

articleRoutes.on(["POST", "DELETE"], "/articles/:slug/favorite", async (c) => {
  const user = await requireUser(c);
  const changed = await transaction(async (tx) => {
    const { id } = await findArticle(tx, c.req.param("slug"));
    if (c.req.method === "POST") await tx.insert(favorites).values({ articleId: id, userId: user.id }).onConflictDoNothing();
    else await tx.delete(favorites).where(and(eq(favorites.articleId, id), eq(favorites.userId, user.id)));
    return showArticle(tx, c.req.param("slug"), user);
  });
  return c.json(changed);
});
