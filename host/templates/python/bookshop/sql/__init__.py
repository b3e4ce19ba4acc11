"""A DB-API 2.0 module (PEP 249) for the SQLite databases under `databases` in the service's section.

SQLAlchemy reaches it through the URL `sqlite+bookshop:///NAME`.
"""

from .connection import Connection, backend
from .cursor import Cursor, Row
from .errors import (
    DatabaseError,
    DataError,
    Error,
    IntegrityError,
    InterfaceError,
    InternalError,
    NotSupportedError,
    OperationalError,
    ProgrammingError,
    Warning,
)
from .values import BINARY, DATETIME, NUMBER, ROWID, STRING, Binary, Date, DateFromTicks, Time, TimeFromTicks, Timestamp, TimestampFromTicks

apilevel = "2.0"
threadsafety = 1
#: `:name` placeholders work too, with a mapping as the parameters.
paramstyle = "qmark"
#: The database has at least this version of SQLite.
sqlite_version_info = backend.VERSION
sqlite_version = ".".join(map(str, sqlite_version_info))
connect = Connection

__all__ = [
    "BINARY",
    "DATETIME",
    "NUMBER",
    "ROWID",
    "STRING",
    "Binary",
    "Connection",
    "Cursor",
    "DataError",
    "DatabaseError",
    "Date",
    "DateFromTicks",
    "Error",
    "IntegrityError",
    "InterfaceError",
    "InternalError",
    "NotSupportedError",
    "OperationalError",
    "ProgrammingError",
    "Row",
    "Time",
    "TimeFromTicks",
    "Timestamp",
    "TimestampFromTicks",
    "Warning",
    "apilevel",
    "connect",
    "paramstyle",
    "sqlite_version",
    "sqlite_version_info",
    "threadsafety",
]
