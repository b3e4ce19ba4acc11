// The shopping basket. It lasts as long as the browser tab.

const KEY = "basket";

/** Quantities by title. */
const copies = new Map(remembered());
const listeners = [];

/** Loads the basket saved in this tab. Returns no lines if storage is unavailable or invalid. */
function remembered() {
  try {
    const lines = JSON.parse(sessionStorage.getItem(KEY) ?? "[]");
    return lines.filter(([title, quantity]) => typeof title === "string" && Number.isInteger(quantity) && quantity > 0);
  } catch {
    return [];
  }
}

function changed() {
  try {
    sessionStorage.setItem(KEY, JSON.stringify([...copies]));
  } catch {
    // Without storage, the basket lasts until the page is reloaded.
  }
  touch();
}

/** The basket as order lines. */
export const lines = () => [...copies].map(([name, quantity]) => ({ name, quantity }));

/** How many copies of a title are in the basket. */
export const quantityOf = (title) => copies.get(title) ?? 0;

/** The total number of copies. */
export const size = () => [...copies.values()].reduce((sum, quantity) => sum + quantity, 0);

/** Adds one copy. */
export const add = (title) => set(title, quantityOf(title) + 1);

/** Sets the quantity. Zero removes the line. */
export function set(title, quantity) {
  if (quantity > 0) {
    copies.set(title, quantity);
  } else {
    copies.delete(title);
  }
  changed();
}

/** Removes all lines. */
export function empty() {
  copies.clear();
  changed();
}

/** Notifies all listeners, for example after the stock levels have changed. */
export const touch = () => listeners.forEach((listener) => listener());

/** Calls `listener` now and after every change. */
export function onChange(listener) {
  listeners.push(listener);
  listener();
}
