"""The request handler. Edit `answer`; `python3 -m unittest` tests it without WebAssembly."""


def answer(method: str, path: str, body: bytes) -> tuple[int, str]:
    """Returns the status and the body of the response."""
    if method != "GET":
        return 405, f"{method} is not allowed\n"
    name = path.split("/")[-1] or "world"
    return 200, f"Hello, {name}!\n"
