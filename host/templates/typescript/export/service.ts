// The service's logic. Edit it here; `npm test` tests it without WebAssembly.

export function greet(name: string): string {
  return `Hello, ${name}!`;
}
