"""The exceptions that PEP 249 prescribes."""

from .. import errors


class Warning(Exception):
    """Never raised."""


class Error(errors.Error):
    """The base class of this module's errors."""

    #: SQLite's extended result code, such as 2067, if it has one for this error.
    sqlite_errorcode: int | None = None
    #: The name of that code, such as `SQLITE_CONSTRAINT_UNIQUE`.
    sqlite_errorname: str | None = None
    #: Whether the transaction had no effect, and may succeed if it runs again after `rollback`.
    can_retry = False
    #: Whether the statement or the commit may have taken effect.
    maybe_executed = False


class InterfaceError(Error):
    """The service has no such database."""


class DatabaseError(Error):
    """A statement failed."""


class DataError(DatabaseError):
    """A value is too large or malformed."""


class OperationalError(DatabaseError):
    """The SQL is invalid, the transaction was ended, a limit was reached or the database is unreachable."""


class IntegrityError(DatabaseError):
    """The statement violates a constraint."""


class InternalError(DatabaseError):
    """SQLite found a fault in itself or in the database."""


class ProgrammingError(DatabaseError):
    """The parameters do not fit the statement, or the connection or the cursor is closed."""


class NotSupportedError(DatabaseError):
    """A replicated database does not allow the statement."""


# By SQLite's primary result code.
_CLASSES: dict[int, type[Error]] = {
    2: InternalError,
    11: InternalError,
    18: DataError,
    19: IntegrityError,
    20: IntegrityError,
    21: ProgrammingError,
    23: NotSupportedError,
    25: ProgrammingError,
}


def refused(code: int, name: str, message: str) -> Error:
    error = _CLASSES.get(code & 0xFF, OperationalError)(message)
    error.sqlite_errorcode, error.sqlite_errorname = code, name
    return error


def busy(message: str) -> Error:
    return _retryable(refused(5, "SQLITE_BUSY", message))


def aborted(message: str) -> Error:
    return _retryable(refused(4, "SQLITE_ABORT", message))


def unavailable(message: str, maybe_executed: bool) -> Error:
    error = OperationalError(message)
    error.maybe_executed, error.can_retry = maybe_executed, not maybe_executed
    return error


def _retryable(error: Error) -> Error:
    error.can_retry = True
    return error
