CREATE TABLE accounts (
  id INTEGER PRIMARY KEY,
  name TEXT NOT NULL UNIQUE,
  balance INTEGER NOT NULL CHECK (balance >= 0)
);

CREATE TABLE transfers (
  id INTEGER PRIMARY KEY,
  source_id INTEGER NOT NULL REFERENCES accounts,
  target_id INTEGER NOT NULL REFERENCES accounts,
  amount INTEGER NOT NULL
);

INSERT INTO accounts (name, balance) VALUES ('Ann', 100), ('Bob', 100);
