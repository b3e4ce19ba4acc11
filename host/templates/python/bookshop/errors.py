"""The exceptions of the library."""


class Error(Exception):
    """The base class of the library's exceptions."""


class ConfigError(Error):
    """A required key is missing from the service's `config`, or the host cannot read it."""


class StoreError(Error):
    """The store is not configured, unreachable or full, or it rejects the key or the value."""


class PasswordError(Error):
    """The hash is malformed, or its cost exceeds the host's limits."""


class DatabaseError(Error):
    """A statement failed.

    If the server rejected it, `code` is the SQLSTATE and `constraint` names the violated constraint, if any.
    `maybe_executed` is true if the statement may have had effects.
    """

    def __init__(self, message: str, code: str | None = None, constraint: str | None = None, maybe_executed: bool = False) -> None:
        super().__init__(message)
        self.code = code
        self.constraint = constraint
        self.maybe_executed = maybe_executed


class ServiceError(Error):
    """Another service returned the `err` case of a `result`. `value` is its payload."""

    def __init__(self, value: object) -> None:
        super().__init__(value)
        self.value = value
