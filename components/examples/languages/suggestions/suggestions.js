// Chooses the suggestions. Plain JavaScript: `catalogue` holds the shop's books, and past baskets
// as lists of book IDs.

// How many books are suggested.
const SUGGESTIONS = 3;

const plain = (text) => text.trim().normalize("NFC").toLowerCase();

/// Returns up to three books that are not in the basket, best first: books that were bought
/// together with it, then similar books.
export function choose(names, { books, baskets }) {
  const wanted = new Set(names.map(plain));
  const basket = books.filter(({ id, title }) => wanted.has(id) || wanted.has(plain(title)));
  const ids = new Set(basket.map(({ id }) => id));
  const isIn = (key, book) => basket.some((other) => other[key] === book[key]);
  const affinity = (book) => {
    const together = baskets.filter((past) => past.includes(book.id));
    const times = together.flat().filter((id) => ids.has(id)).length;
    return [times, Number(isIn("author", book)), Number(isIn("genre", book))];
  };
  const ranked = books.filter(({ id }) => !ids.has(id)).map((book) => [affinity(book), book]);
  // The sort is stable, so ties stay in catalogue order.
  ranked.sort(([one], [other]) => other[0] - one[0] || other[1] - one[1] || other[2] - one[2]);
  return ranked.slice(0, SUGGESTIONS).map(([, { id, title, author }]) => ({ id, title, author }));
}
