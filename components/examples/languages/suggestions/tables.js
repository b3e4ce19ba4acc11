// Writes the shop's catalogue as a module, because the component reads no files.
// Usage: node tables.js FOLDER > catalogue.js

import { readFileSync } from "node:fs";

const rows = (file) => {
  const text = readFileSync(`${process.argv[2]}/${file}`, "utf8");
  return text.trim().split("\n").map((line) => line.split(";"));
};
const [, ...books] = rows("books.csv");
const catalogue = {
  books: books.map(([id, title, author, genre]) => ({ id, title, author, genre })),
  baskets: rows("baskets.csv"),
};
console.log(`export const catalogue = ${JSON.stringify(catalogue)};`);
