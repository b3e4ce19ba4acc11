// Helpers that create DOM elements and format text.

const SVG = "http://www.w3.org/2000/svg";

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) {
      element.addEventListener(name.slice(2), value);
    } else if (value === true) {
      element.setAttribute(name, "");
    } else if (value !== false && value !== undefined) {
      element.setAttribute(name, value);
    }
  }
  element.append(...children.flat().filter((child) => child !== undefined && child !== null));
  return element;
}

/** Creates an HTML element. Attributes that start with `on` are listeners. Children are elements or strings. */
export const html = (name, attributes = {}, ...children) => fill(document.createElement(name), attributes, children);

/** Creates an SVG element, like `html`. */
export const svg = (name, attributes = {}, ...children) => fill(document.createElementNS(SVG, name), attributes, children);

/** The element with this ID. @returns {any} */
export const byId = (id) => document.getElementById(id);

const currency = new Intl.NumberFormat("en-IE", { style: "currency", currency: "EUR" });

/** Formats a price. */
export const money = (amount) => currency.format(amount);

/** Formats a count with the singular or plural noun. */
export const counted = (count, one, many = `${one}s`) => `${count} ${count === 1 ? one : many}`;

/** Announces a change to screen readers. */
export function announce(text) {
  byId("announcement").textContent = text;
}

/** Scrolls to an element and focuses it. */
export function goTo(element) {
  element.scrollIntoView({ block: "start" });
  element.focus({ preventScroll: true });
}
