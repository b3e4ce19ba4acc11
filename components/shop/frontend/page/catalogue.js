// The catalogue: lists the books, filters them by keyword and genre, and adds them to the basket.

import * as basket from "./basket.js";
import { ask } from "./ask.js";
import { announce, byId, counted, html, money } from "./elements.js";

/** How often stock levels are refreshed while the catalogue is visible. */
const REFRESH_EVERY_MS = 20_000;

/** Stock at or below this level is highlighted. */
const FEW = 5;

/** Books by title, once loaded. */
const books = new Map();
/** The elements of each book: its card, and the parts that depend on the basket and the stock. */
const shown = new Map();
/** Whether the stock levels are current. */
let isLive = false;

/** The price of a title, or `undefined` if it is not in the catalogue. */
export const priceOf = (title) => books.get(title)?.price;

/** How many copies of a title can be ordered. `Infinity` if unknown. */
export const stockOf = (title) => (isLive ? (books.get(title)?.stock ?? Infinity) : Infinity);

/** Fetches the books. Returns whether the request succeeded. */
async function fetchBooks() {
  const answer = await ask("GET", "/books");
  for (const book of answer.books ?? []) {
    books.set(book.title, book);
  }
  isLive = answer.stockIsLive === true;
  return answer.books !== undefined;
}

/** Refreshes the stock levels if the catalogue is loaded and visible. */
export async function refresh() {
  if (shown.size > 0 && !document.hidden && !byId("shop").hidden && (await fetchBooks())) {
    basket.touch();
  }
}

/** Fetches the catalogue and shows it. */
export async function load() {
  if (!(await fetchBooks())) {
    byId("found").textContent = "The catalogue cannot be loaded now. Try again in a moment.";
    return;
  }
  const genres = [...new Set([...books.values()].map((book) => book.genre))];
  byId("genre").append(...genres.toSorted().map((genre) => html("option", {}, genre)));
  for (const book of books.values()) {
    shown.set(book.title, card(book, genres.indexOf(book.genre) / genres.length));
  }
  byId("books").replaceChildren(...[...shown.values()].map(({ element }) => element));
  byId("search").addEventListener("input", filter);
  byId("genre").addEventListener("change", filter);
  filter();
  basket.onChange(showChosen);
  document.addEventListener("visibilitychange", refresh);
  setInterval(refresh, REFRESH_EVERY_MS);
}

function card(book, shade) {
  const cover = html("div", { class: "cover", "aria-hidden": "true" }, initials(book.title));
  // Books of one genre get similar but different hues.
  cover.style.setProperty("--hue", Math.round(shade * 360) + (book.title.length % 5) * 6);
  const button = html("button", { type: "button", onclick: () => put(book.title) });
  const stock = html("span", { class: "stock" });
  const words = [book.title, book.author, book.genre].join(" ").toLowerCase();
  const element = html(
    "li",
    { class: "book" },
    cover,
    html(
      "div",
      {},
      html("div", { class: "title" }, book.title),
      html("div", { class: "author" }, book.author),
      html("div", { class: "buy" }, html("span", { class: "price" }, money(book.price)), stock, button),
    ),
  );
  return { title: book.title, genre: book.genre, element, stock, button, words: plain(words) };
}

/** The initials of the first two significant words. */
function initials(title) {
  const words = title.split(/[\s-]+/).filter((word) => /^\p{L}/u.test(word) && !/^(the|a|an|of|in|to)$/i.test(word));
  return words.slice(0, 2).map((word) => word[0].toUpperCase()).join("");
}

/** Strips accents, so that a search for Bronte finds Brontë. */
const plain = (text) => text.normalize("NFD").replace(/\p{Diacritic}/gu, "");

/** Adds a title to the basket if a copy is left, and announces the result. */
export function put(title) {
  if (basket.quantityOf(title) >= stockOf(title)) {
    announce(`No more copies of ${title} are available.`);
    return;
  }
  basket.add(title);
  announce(`${title} is in the basket, ${counted(basket.quantityOf(title), "copy", "copies")}.`);
}

function filter() {
  const wanted = plain(byId("search").value.toLowerCase()).split(/\s+/).filter(Boolean);
  const genre = byId("genre").value;
  let count = 0;
  for (const { genre: own, element, words } of shown.values()) {
    const fits = (!genre || own === genre) && wanted.every((word) => words.includes(word));
    element.hidden = !fits;
    count += fits ? 1 : 0;
  }
  byId("found").textContent = count > 0 ? counted(count, "book") : "No books match. Try fewer words or another genre.";
}

function showChosen() {
  for (const { title, stock, button } of shown.values()) {
    const [quantity, copies] = [basket.quantityOf(title), stockOf(title)];
    stock.textContent = copies === Infinity ? "" : copies > 0 ? `${copies} left` : "Sold out";
    stock.classList.toggle("few", copies <= FEW);
    // A disabled button would lose focus when a keyboard user adds the last copy.
    button.setAttribute("aria-disabled", quantity >= copies);
    button.className = quantity > 0 ? "chosen" : "";
    button.textContent = quantity > 0 ? `In basket: ${quantity}` : "Add";
    button.setAttribute("aria-label", quantity > 0 ? `Add another ${title}, ${quantity} in basket` : `Add ${title}`);
  }
}
