// What the API shows of profiles and articles.
//
// Counts, flags and tags are subqueries on indexes, so a list of any length takes one statement.

import { and, eq, exists, sql } from "drizzle-orm";
import { db, type Queries } from "./database.js";
import { fail } from "./http.js";
import { articles, favorites, follows, tags, type User, users } from "./schema.js";

// No user has this ID.
const ANONYMOUS = 0;

/** Returns the columns of a profile, for a query that includes `users`. */
export function profileView(viewer: User | undefined) {
  const follow = and(eq(follows.followerId, viewer?.id ?? ANONYMOUS), eq(follows.followedId, users.id));
  return {
    username: users.username,
    bio: users.bio,
    image: users.image,
    following: exists(db.select().from(follows).where(follow)).mapWith(Boolean),
  };
}

/** Returns the columns of an article without its body, for a query that joins `articles` and `users`. */
export function summaryView(viewer: User | undefined) {
  const isFavorite = eq(favorites.articleId, articles.id);
  const tagNames = db.select({ names: sql`json_group_array(${tags.name} order by ${tags.name})` }).from(tags).where(eq(tags.articleId, articles.id));
  return {
    slug: articles.slug,
    title: articles.title,
    description: articles.description,
    tagList: sql`${tagNames}`.mapWith((json): string[] => JSON.parse(json)),
    createdAt: articles.createdAt,
    updatedAt: articles.updatedAt,
    favorited: exists(db.select().from(favorites).where(and(isFavorite, eq(favorites.userId, viewer?.id ?? ANONYMOUS)))).mapWith(Boolean),
    favoritesCount: db.$count(favorites, isFavorite),
    author: profileView(viewer),
  };
}

export async function showArticle(queries: Queries, slug: string, viewer: User | undefined) {
  const article = await queries
    .select({ ...summaryView(viewer), body: articles.body })
    .from(articles)
    .innerJoin(users, eq(users.id, articles.authorId))
    .where(eq(articles.slug, slug))
    .get();
  return { article: article ?? fail(404, "there is no such article") };
}

export async function findArticle(queries: Queries, slug: string) {
  const columns = { id: articles.id, authorId: articles.authorId, title: articles.title };
  return (await queries.select(columns).from(articles).where(eq(articles.slug, slug)).get()) ?? fail(404, "there is no such article");
}
