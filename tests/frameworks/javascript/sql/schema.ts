// drizzle-kit generated the migrations. The last one rebuilds `authors`, to which a book refers.

import { relations } from "drizzle-orm";
import { blob, integer, sqliteTable, text } from "drizzle-orm/sqlite-core";

export const authors = sqliteTable("authors", {
  id: integer().primaryKey(),
  name: text().notNull().unique(),
});

export const books = sqliteTable("books", {
  id: integer().primaryKey(),
  authorId: integer().notNull().references(() => authors.id, { onDelete: "cascade" }),
  name: text().notNull(),
  isSold: integer({ mode: "boolean" }),
  printed: integer({ mode: "timestamp" }),
  details: text({ mode: "json" }),
  cover: blob({ mode: "buffer" }),
});

export const authorRelations = relations(authors, ({ many }) => ({ books: many(books) }));
export const bookRelations = relations(books, ({ one }) => ({ author: one(authors, { fields: [books.authorId], references: [authors.id] }) }));
