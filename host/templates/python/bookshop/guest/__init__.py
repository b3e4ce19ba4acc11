"""The code that runs only inside WebAssembly: the HTTP adapter, and what Python lacks there."""
