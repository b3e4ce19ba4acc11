// The request handler. Edit `answer`; `npm test` tests it without WebAssembly.

/**
 * Returns the status and the body of the response.
 * @param {string} method
 * @param {string} path
 * @param {string} body
 */
export function answer(method, path, body) {
  if (method !== "GET") return { status: 405, text: `${method} is not allowed\n` };
  const name = path.split("/").at(-1) || "world";
  return { status: 200, text: `Hello, ${name}!\n` };
}
