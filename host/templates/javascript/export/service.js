// The functions that `wit/world.wit` exports. `npm test` tests them without WebAssembly.

/** @param {string} name */
export function greet(name) {
  return `Hello, ${name}!`;
}
