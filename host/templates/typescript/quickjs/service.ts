// The request handler. Edit `answer`; `npm test` tests it without WebAssembly.

export interface Answer {
  status: number;
  text: string;
}

/** Returns the status and the body of the response. */
export function answer(method: string, path: string, body: string): Answer {
  if (method !== "GET") return { status: 405, text: `${method} is not allowed\n` };
  const name = path.split("/").at(-1) || "world";
  return { status: 200, text: `Hello, ${name}!\n` };
}
