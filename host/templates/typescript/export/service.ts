// The functions that `wit/world.wit` exports. `npm test` tests them without WebAssembly.

export function greet(name: string): string {
  return `Hello, ${name}!`;
}
