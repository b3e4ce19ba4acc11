"""Checks of the service that run both inside WebAssembly, for a full build, and natively, for an edit under `dev`."""
