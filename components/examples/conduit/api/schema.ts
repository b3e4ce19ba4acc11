// The tables. After a change, `npm run generate` writes the next migration.

import { type AnySQLiteColumn, index, integer, primaryKey, sqliteTable, text } from "drizzle-orm/sqlite-core";

// An ID is never reused, so an old token or link cannot refer to a new row.
const id = () => integer().primaryKey({ autoIncrement: true });
const reference = (column: () => AnySQLiteColumn) => integer().notNull().references(column, { onDelete: "cascade" });
const timestamp = () => integer({ mode: "timestamp_ms" }).notNull();

export const users = sqliteTable("users", {
  id: id(),
  username: text().notNull().unique(),
  email: text().notNull().unique(),
  passwordHash: text().notNull(),
  /** A token is valid only for the version that it was issued with. */
  tokenVersion: integer().notNull().default(0),
  bio: text(),
  image: text(),
});

export const follows = sqliteTable(
  "follows",
  { followerId: reference(() => users.id), followedId: reference(() => users.id) },
  (table) => [primaryKey({ columns: [table.followerId, table.followedId] })],
);

export const articles = sqliteTable(
  "articles",
  {
    id: id(),
    authorId: reference(() => users.id),
    slug: text().notNull().unique(),
    title: text().notNull(),
    description: text().notNull(),
    createdAt: timestamp(),
    updatedAt: timestamp(),
    // The body comes last, so that SQLite can list articles without reading it.
    body: text().notNull(),
  },
  (table) => [index("articles_by_author").on(table.authorId)],
);

export const tags = sqliteTable(
  "tags",
  { articleId: reference(() => articles.id), name: text().notNull() },
  (table) => [primaryKey({ columns: [table.articleId, table.name] }), index("tags_by_name").on(table.name, table.articleId)],
);

export const favorites = sqliteTable(
  "favorites",
  { articleId: reference(() => articles.id), userId: reference(() => users.id) },
  (table) => [primaryKey({ columns: [table.articleId, table.userId] }), index("favorites_by_user").on(table.userId, table.articleId)],
);

export const comments = sqliteTable(
  "comments",
  {
    id: id(),
    articleId: reference(() => articles.id),
    authorId: reference(() => users.id),
    createdAt: timestamp(),
    body: text().notNull(),
  },
  (table) => [index("comments_by_article").on(table.articleId)],
);

export type User = typeof users.$inferSelect;
