INSERT INTO authors (id, name) VALUES (1, 'Austen');
--> statement-breakpoint
INSERT INTO books (authorId, name) VALUES (1, 'Emma');
