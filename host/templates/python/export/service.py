"""The service's logic. Edit it here; `python3 -m unittest` tests it without WebAssembly."""


def greet(name: str) -> str:
    return f"Hello, {name}!"
