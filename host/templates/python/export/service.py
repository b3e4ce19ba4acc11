"""The service's logic. It runs natively too, so `.venv/bin/python -m unittest` tests it without WebAssembly."""


def greet(name: str) -> str:
    return f"Hello, {name}!"
