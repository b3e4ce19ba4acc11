// The service's logic. Edit it here; `npm test` tests it without WebAssembly.

export function greet(name) {
  return `Hello, ${name}!`;
}
