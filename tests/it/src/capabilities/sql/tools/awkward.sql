-- A database with everything that an export or a load could lose.
PRAGMA foreign_keys = ON;
PRAGMA user_version = 7;
PRAGMA application_id = -5;

CREATE TABLE books (id INTEGER PRIMARY KEY AUTOINCREMENT, title TEXT UNIQUE, size AS (length(title)) STORED);
CREATE TABLE log (title TEXT REFERENCES books (title) ON DELETE CASCADE);
CREATE TRIGGER added AFTER INSERT ON books BEGIN
  INSERT INTO log VALUES (CASE WHEN new.id > 0 THEN new.title END);
END;
INSERT INTO books (title) VALUES ('Emma'), ('Kevade'), ('Persuasion'), ('Sanditon');
DELETE FROM books WHERE id IN (1, 4);

-- One index refers to rowids with a gap, and the other cannot be rebuilt.
CREATE VIRTUAL TABLE search USING fts5 (title, content = log);
INSERT INTO search (search) VALUES ('rebuild');
CREATE VIRTUAL TABLE words USING fts5 (text, content = '');
INSERT INTO words (rowid, text) VALUES (9, 'only in the index');

CREATE TABLE "odd ""name""; 'ü'
--" ("select", "rowid", [a b] TEXT PRIMARY KEY);
INSERT INTO "odd ""name""; 'ü'
--" (_rowid_, "select", "rowid", [a b]) VALUES (40, 1, 2, 'three');

CREATE TABLE cells (name TEXT PRIMARY KEY, value) WITHOUT ROWID;
INSERT INTO cells VALUES
  ('null', NULL), ('smallest', -9223372036854775808), ('whole', 1.0), ('sum', 0.1 + 0.2),
  ('infinite', -9e999), ('empty', X''), ('blob', X'00ff27'), ('long', zeroblob(5000)),
  ('lines', 'a;' || char(10) || '.quit' || char(10) || 'it''s'),
  ('controls', 'a' || char(13, 10, 0, 27) || 'b'), ('invalid', CAST(X'61ff' AS TEXT));

CREATE INDEX short ON books (lower(title)) WHERE size < 7;
CREATE VIEW titles AS SELECT title FROM books -- The stored definition ends in this comment.
;
ANALYZE;
