// Converts a source map to a table in which runtime/errors.js finds a line without decoding the others.

const DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/**
 * Decodes a segment of a source map: signed numbers in groups of five bits.
 * @param {string} segment
 */
function decode(segment) {
  const numbers = [];
  let [value, shift] = [0, 0];
  for (const letter of segment) {
    const digit = DIGITS.indexOf(letter);
    value += (digit & 31) << shift;
    shift += 5;
    if (digit & 32) continue;
    numbers.push(value & 1 ? -(value >> 1) : value >> 1);
    value = shift = 0;
  }
  return numbers;
}

/**
 * Returns the sources as JSON, then a row of `COLUMN:SOURCE:LINE` entries for each line of the bundle.
 * @param {string[]} sources
 * @param {string} mappings
 */
export function lineTable(sources, mappings) {
  let [source, line] = [0, 1];
  const rows = mappings.split(";").map((segments) => {
    const entries = [];
    let column = 0;
    for (const segment of segments.split(",")) {
      const steps = decode(segment);
      column += steps[0] ?? 0;
      if (steps.length < 4) continue;
      source += steps[1];
      line += steps[2];
      if (entries.length === 0 || steps[1] !== 0 || steps[2] !== 0) entries.push(`${column}:${source}:${line}`);
    }
    return entries.join(" ");
  });
  return [JSON.stringify(sources), ...rows].join("\n");
}
