"""The strings and secrets under `config` in the service's section of the cluster file."""

from typing import overload

from ._backend import backend
from .errors import ConfigError


@overload
def get(key: str) -> str | None: ...
@overload
def get(key: str, default: str) -> str: ...
def get(key: str, default: str | None = None) -> str | None:
    """Returns the value of `key`, or `default` if the key is not set."""
    value = backend.config_get(str(key))
    return default if value is None else value


def require(key: str) -> str:
    """Returns the value of `key`. Raises `ConfigError` if the key is not set."""
    value = get(key)
    if value is None:
        raise ConfigError(f'{key} is not configured; add config = {{ {key} = "…" }} to the service\'s section')
    return value
