// The request handler. Edit `fetch`; `npm test` tests it without WebAssembly.

export default {
  async fetch(request: Request): Promise<Response> {
    if (request.method !== "GET") {
      return new Response(`${request.method} is not allowed\n`, { status: 405, headers: { allow: "GET" } });
    }
    const name = new URL(request.url).pathname.split("/").at(-1) || "world";
    return new Response(`Hello, ${name}!\n`);
  },
};
