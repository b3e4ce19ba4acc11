// Parses multipart/form-data.

const text = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Returns a parameter of a header.
 * @param {string} header
 * @param {string} name
 */
function parameter(header, name) {
  for (const [, key, quoted, plain] of header.matchAll(/;\s*([^\s=;]+)\s*=\s*(?:"([^"]*)"|([^\s;]*))/g)) {
    // Browsers escape exactly these three characters.
    if (key.toLowerCase() === name) return quoted?.replace(/%(22|0D|0A)/gi, decodeURIComponent) ?? plain;
  }
  return undefined;
}

/**
 * @param {Uint8Array<ArrayBuffer>} bytes
 * @param {string} contentType
 */
export function parseMultipart(bytes, contentType) {
  const boundary = parameter(contentType, "boundary");
  if (!boundary) throw new TypeError("the form's Content-Type has no boundary");
  // With one character for each byte, the engine's native search finds offsets in `bytes`.
  const letters = new TextDecoder("latin1").decode(bytes);
  const delimiter = `\r\n--${boundary}`;
  const form = new FormData();
  const first = letters.indexOf(delimiter.slice(2));
  if (first < 0) throw new TypeError("the form does not contain its boundary");
  for (let start = first + delimiter.length - 2; !letters.startsWith("--", start); ) {
    const blank = letters.indexOf("\r\n\r\n", start);
    const end = blank < 0 ? -1 : letters.indexOf(delimiter, blank + 2);
    if (end < 0) throw new TypeError("the form is incomplete");
    const headers = text.decode(bytes.subarray(start, blank));
    const disposition = /\r\ncontent-disposition:([^\r]*)/i.exec(headers)?.[1] ?? "";
    const [name, filename] = [parameter(disposition, "name"), parameter(disposition, "filename")];
    if (name === undefined) throw new TypeError("a part of the form has no name");
    const content = bytes.subarray(blank + 4, end);
    const type = /\r\ncontent-type:([^\r]*)/i.exec(headers)?.[1].trim() ?? "text/plain";
    form.append(name, filename === undefined ? text.decode(content) : new File([content], filename, { type }));
    start = end + delimiter.length;
  }
  return form;
}
