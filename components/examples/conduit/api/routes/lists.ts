// Lists of articles, newest first, and the popular tags.

import { and, count, desc, eq, inArray, type SQL } from "drizzle-orm";
import { Hono } from "hono";
import * as z from "zod";
import { optionalUser, requireUser } from "../auth.js";
import { db } from "../database.js";
import { page, validate } from "../http.js";
import { articles, favorites, follows, tags, type User, users } from "../schema.js";
import { summaryView } from "../views.js";

const POPULAR_TAGS = 50;
const Page = page(20);
const Search = Page.extend({ tag: z.string().optional(), author: z.string().optional(), favorited: z.string().optional() });

async function list(condition: SQL | undefined, { limit, offset }: z.infer<typeof Page>, viewer: User | undefined) {
  // Choosing the page first spares SQLite the view's subqueries for the other articles.
  const ids = db.select({ id: articles.id }).from(articles).where(condition).orderBy(desc(articles.id)).limit(limit).offset(offset);
  // A batch is one round trip, and both of its statements see the same data.
  const [found, [{ articlesCount }]] = await db.batch([
    db.select(summaryView(viewer)).from(articles).innerJoin(users, eq(users.id, articles.authorId)).where(inArray(articles.id, ids)).orderBy(desc(articles.id)),
    db.select({ articlesCount: count() }).from(articles).where(condition),
  ]);
  return { articles: found, articlesCount };
}

const userNamed = (username: string) => db.select({ id: users.id }).from(users).where(eq(users.username, username));
const taggedWith = (name: string) => db.select({ id: tags.articleId }).from(tags).where(eq(tags.name, name));
const favoritesOf = (username: string) => db.select({ id: favorites.articleId }).from(favorites).where(eq(favorites.userId, userNamed(username)));

export const listRoutes = new Hono();

listRoutes.get("/articles", async (c) => {
  const { tag, author, favorited, ...range } = validate(Search, c.req.query());
  const condition = and(
    tag ? inArray(articles.id, taggedWith(tag)) : undefined,
    author ? eq(articles.authorId, userNamed(author)) : undefined,
    favorited ? inArray(articles.id, favoritesOf(favorited)) : undefined,
  );
  return c.json(await list(condition, range, await optionalUser(c)));
});

listRoutes.get("/articles/feed", async (c) => {
  const user = await requireUser(c);
  const followed = db.select({ id: follows.followedId }).from(follows).where(eq(follows.followerId, user.id));
  return c.json(await list(inArray(articles.authorId, followed), validate(Page, c.req.query()), user));
});

listRoutes.get("/tags", async (c) => {
  const popular = await db.select({ name: tags.name }).from(tags).groupBy(tags.name).orderBy(desc(count()), tags.name).limit(POPULAR_TAGS);
  return c.json({ tags: popular.map(({ name }) => name) });
});
