import assert from "node:assert/strict";
import { test } from "node:test";
import { choose } from "./suggestions.js";

const book = (id, author, genre) => ({ id, title: `The ${id}`, author, genre });
const catalogue = {
  books: [
    book("a", "Ann", "novel"),
    book("b", "Bob", "novel"),
    book("c", "Bob", "poems"),
    book("d", "Dan", "novel"),
    book("e", "Eve", "poems"),
  ],
  baskets: [
    ["a", "e"],
    ["a", "b", "e"],
  ],
};
const ids = (names) => choose(names, catalogue).map(({ id }) => id);

test("books bought together come first, then similar books", () => {
  assert.deepEqual(ids(["The a"]), ["e", "b", "d"]);
  assert.deepEqual(ids([" THE C ", "b"]), ["a", "e", "d"]);
});

test("a basket without known books gets the first books of the catalogue", () => {
  assert.deepEqual(ids(["no such book"]), ["a", "b", "c"]);
  assert.deepEqual(ids(["a", "b", "c", "d", "e"]), []);
});
