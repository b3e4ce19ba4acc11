// The read-only browser of one database: its tables and views, their columns, and pages of rows.

import { to, turn } from "./address.js";
import { html } from "./elements.js";
import { count, counted } from "./format.js";
import { card, empty, row, table } from "./parts.js";

/** Longer than in other views, because a page of a view can be an expensive query. */
const FRESH_MS = 10_000;
const PAGE_ROWS = 50;
/** The database cuts values to these lengths, so that large values cannot exceed the result limit. */
const TEXT_CHARACTERS_MAX = 200;
const BLOB_BYTES_MAX = 16;

// The view opens the first table, which should not be an internal one such as `_bookshop_migrations`.
const TABLES = "SELECT name, type FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' ORDER BY name GLOB '_*', name";
// `hidden` is 1 for the internal columns of a virtual table, and 2 or 3 for a generated column.
const COLUMNS = 'SELECT name, type, pk, "notnull" FROM pragma_table_xinfo(?) WHERE hidden <> 1';

/** @typedef {{rows?: any[][], error?: string, code?: string}} Result */
/** @typedef {(sql: string, ...parameters: (string|number)[]) => Result} Query */

/** @param {import("./address.js").Address} address @param {import("./types.js").Read} read */
export function show(address, read) {
  /** @type {Query} */
  const query = (sql, ...parameters) => {
    const { value, error, code } = read(`v1/databases/${encodeURIComponent(address.id)}/query`, FRESH_MS, { statements: [{ sql, parameters }] });
    return { rows: value?.results[0].rows, error, code };
  };
  const title = html("header", { class: "title" }, html("a", { class: "back", href: "#/sql" }, "← SQL"), html("h1", {}, "Database ", html("code", {}, address.id)));
  const tables = query(TABLES);
  if (!tables.rows?.length) {
    return [title, html("section", { class: "card" }, tables.rows ? empty("This database has no tables", "A migration creates them.") : missing(tables))];
  }
  const chosen = address.query.get("table") ?? tables.rows[0][0];
  const links = tables.rows.map(([name, type]) => {
    const link = html("a", { href: to("sql", address.id, { table: name }), "aria-current": name === chosen ? "true" : undefined }, html("bdi", {}, name), type === "view" && html("span", { class: "hint" }, " view"));
    return html("li", { "data-key": name }, link);
  });
  return [title, html("div", { class: "split browser" }, card("Tables", {}, html("ul", { class: "table-list" }, ...links)), contents(chosen, address, query))];
}

/** Explains why a result has no rows. @param {Result} result */
function missing({ error, code }) {
  if (code === "not-allowed") {
    return empty("Only operators can browse tables", "Tables hold the data of services, and this console has read-only access.");
  }
  return error ? empty("Cannot read the database", error) : empty("Querying the database", "");
}

/** @param {string} name @param {import("./address.js").Address} address @param {Query} query */
function contents(name, address, query) {
  const columns = query(COLUMNS, name);
  if (!columns.rows?.length) {
    return card(name, {}, columns.rows ? empty("No such table", "Choose one from the list.") : missing(columns));
  }
  const page = Number(address.query.get("page")?.match(/^[1-9]\d{0,8}$/)?.[0] ?? 1);
  const skipped = (page - 1) * PAGE_ROWS;
  // One more row shows whether a next page exists. Counting the rows would read the whole table.
  const result = query(`SELECT ${columns.rows.map(([column]) => preview(column)).join(", ")} FROM ${quoted(name)} LIMIT ? OFFSET ?`, PAGE_ROWS + 1, skipped);
  const rows = result.rows?.slice(0, PAGE_ROWS) ?? [];
  const heads = columns.rows.map((column) => [heading(column)]);
  // A link stays in place while its page loads, so that it keeps the focus.
  const step = (text, target, exists) => html("a", { href: turn(address, { page: String(exists ? target : page) }), "aria-disabled": exists ? undefined : "true" }, text);
  const range = html("span", { class: "hint", role: "status" }, rows.length > 0 ? `Rows ${count(skipped + 1)} to ${count(skipped + rows.length)}` : "");
  const aside = html("nav", { class: "pager", "aria-label": "Pages" }, range, step("Previous", page - 1, page > 1), step("Next", page + 1, result.rows?.length > PAGE_ROWS));
  const grid = table("Rows", heads, rows.map((values, index) => row(heads, String(skipped + index), values.map(cell))));
  const note = rows.length === 0 && (result.rows ? empty(page > 1 ? "No rows on this page" : "No rows", "") : missing(result));
  return card(name, { aside, hint: result.rows && result.error, kind: "rows" }, grid, note);
}

/** @param {string} name */
const quoted = (name) => `"${name.replaceAll('"', '""')}"`;

/** The SQL that describes a column's value as `[type, beginning as text, bytes]`. @param {string} column */
function preview(column) {
  const value = quoted(column);
  const beginning = `CASE typeof(${value}) WHEN 'blob' THEN hex(substr(${value}, 1, ${BLOB_BYTES_MAX})) ELSE substr(${value}, 1, ${TEXT_CHARACTERS_MAX}) END`;
  return `json_array(typeof(${value}), ${beginning}, octet_length(${value}))`;
}

/** @param {any[]} column A row of `COLUMNS`. */
function heading([name, type, keyPosition, isRequired]) {
  const facts = [type, keyPosition > 0 && "primary key", isRequired > 0 && "not null"].filter(Boolean);
  return [html("b", {}, name), " ", html("small", {}, facts.join(", ") || "any type")];
}

/** Shows a value that `preview` describes. Only users' text is unstyled, so it cannot pass for NULL or a blob. @param {string} described */
function cell(described) {
  const [type, beginning, bytes] = JSON.parse(described);
  const tag = (text) => html("span", { class: "tag" }, text);
  if (type === "null") {
    return tag("NULL");
  }
  if (type === "blob") {
    return [tag(`blob, ${counted(bytes, "byte")}`), " ", html("code", { class: "quiet" }, beginning, bytes > BLOB_BYTES_MAX && "…")];
  }
  if (type !== "text") {
    return html("code", {}, beginning);
  }
  const isCut = new TextEncoder().encode(beginning).length < bytes;
  return bytes === 0 ? tag("empty text") : [html("bdi", {}, beginning), isCut && ["… ", tag(counted(bytes, "byte"))]].flat();
}
