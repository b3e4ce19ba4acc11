"""Custom metrics, which appear at `/metrics` as `bookshop_guest_NAME`. Keyword arguments are labels."""

from ._backend import backend


def count(name: str, by: int = 1, /, **labels: object) -> None:
    """Increments a counter."""
    if not isinstance(by, int) or not 0 <= by < 2**64:
        raise ValueError(f"a counter grows by a non-negative integer, not by {by!r}")
    backend.metric("count", str(name), by, _pairs(labels))


def gauge(name: str, value: float, /, **labels: object) -> None:
    """Sets a gauge."""
    backend.metric("set", str(name), float(value), _pairs(labels))


def observe(name: str, value: float, /, **labels: object) -> None:
    """Records a value in a histogram."""
    backend.metric("observe", str(name), float(value), _pairs(labels))


def _pairs(labels: dict[str, object]) -> list[tuple[str, str]]:
    return [(name, str(value)) for name, value in sorted(labels.items())]
