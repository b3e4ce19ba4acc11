// Creates DOM elements, and patches the page to match a new tree with minimal changes.
//
// Every view is a function from data to a new tree. `morph` keeps unchanged nodes, so focus, scroll
// positions and typed input survive each update. Strings become text nodes, never HTML. Elements
// have no listeners: `main.js` handles all events by delegation.

const SVG = "http://www.w3.org/2000/svg";
/** Attributes that user input changes through a property of the same name. */
const TYPED = new Set(["value", "checked", "selected"]);

/** @typedef {Node|string|false|null|undefined|any[]} Child Element content. Missing values are skipped. */

/** @template {Element} T @param {T} element @param {Record<string, any>} attributes @param {Child[]} children @returns {T} */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === true) {
      element.setAttribute(name, "");
    } else if (value !== false && value !== undefined && value !== null) {
      element.setAttribute(name, value);
    }
  }
  // Skip `false`, `null` and `undefined`.
  element.append(...children.flat(2).filter((child) => child !== undefined && child !== null && child !== false));
  return element;
}

/** Creates an HTML element. Children are elements or strings. Missing children are skipped. */
export const html = (name, attributes = {}, ...children) => fill(document.createElement(name), attributes, children);

/** Creates an SVG element, like `html`. */
export const svg = (name, attributes = {}, ...children) => fill(document.createElementNS(SVG, name), attributes, children);

/** The element with this ID. @returns {any} */
export const byId = (id) => document.getElementById(id);

const keyOf = (node) => node.dataset?.key;

/** Patches `old` to match `next`. Children with a `data-key` keep their element when they move. */
export function morph(old, next) {
  if (old.nodeName !== next.nodeName || keyOf(old) !== keyOf(next)) {
    old.replaceWith(next);
  } else if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) {
      old.data = next.data;
    }
  } else {
    morphAttributes(old, next);
    morphChildren(old, [...next.childNodes]);
  }
}

function morphAttributes(old, next) {
  for (const { name } of [...old.attributes]) {
    // The user controls whether a disclosure is open.
    if (!next.hasAttribute(name) && name !== "open") {
      old.removeAttribute(name);
      if (name === "checked" || name === "selected") {
        old[name] = false;
      }
    }
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) {
      old.setAttribute(name, value);
      if (TYPED.has(name) && name in old) {
        old[name] = name === "value" ? value : true;
      }
    }
  }
}

/** Patches the children of `parent` to match `children`. */
export function morphChildren(parent, children) {
  const stay = new Set(children.map(keyOf));
  for (const child of [...parent.children]) {
    if (keyOf(child) !== undefined && !stay.has(keyOf(child))) {
      child.remove();
    }
  }
  const keyed = new Map([...parent.children].filter(keyOf).map((child) => [keyOf(child), child]));
  let at = parent.firstChild;
  for (const child of children) {
    const key = keyOf(child);
    const match = key === undefined ? (at !== null && keyOf(at) === undefined ? at : undefined) : keyed.get(key);
    if (match === undefined) {
      parent.insertBefore(child, at);
      continue;
    }
    if (match === at) {
      at = at.nextSibling;
    } else {
      parent.insertBefore(match, at);
    }
    morph(match, child);
  }
  while (at !== null) {
    const rest = at.nextSibling;
    at.remove();
    at = rest;
  }
}
