// Controls the fakes that the library uses outside WebAssembly. Only tests may import this file.

export { fakes } from "./library/state.js";
