"""The SQLAlchemy dialect for `sqlite+bookshop:///NAME`. In the component and in `.venv`, SQLAlchemy finds it without an import."""

from typing import Any

from sqlalchemy import exc
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.sqlite.base import SQLiteDialect

from .. import sql

# Every mode is serializable. The levels only differ in when they take the write lock.
_MODES = {"SERIALIZABLE": "deferred", "IMMEDIATE": "immediate", "READ ONLY": "read-only"}


class Dialect(SQLiteDialect):
    driver = "bookshop"
    supports_statement_cache = True
    returns_native_bytes = True

    @classmethod
    def import_dbapi(cls) -> Any:
        return sql

    def create_connect_args(self, url: Any) -> Any:
        if url.host or url.port or url.username or url.password or url.query:
            raise exc.ArgumentError(f"{url} is not valid; write sqlite+bookshop:///NAME, with a name from `databases` and no options")
        return [url.database or "default"], {}

    def _get_server_version_info(self, connection: Any) -> Any:
        return sql.sqlite_version_info

    def get_isolation_level_values(self, dbapi_connection: Any) -> Any:
        return [*_MODES, "AUTOCOMMIT"]

    def get_isolation_level(self, dbapi_connection: Any) -> Any:
        return "AUTOCOMMIT" if dbapi_connection.autocommit else next(level for level, mode in _MODES.items() if mode == dbapi_connection.mode)

    def set_isolation_level(self, dbapi_connection: Any, level: Any) -> None:
        dbapi_connection.autocommit = level == "AUTOCOMMIT"
        dbapi_connection.mode = _MODES.get(level, "deferred")

    def detect_autocommit_setting(self, dbapi_conn: Any) -> bool:
        return bool(dbapi_conn.autocommit)

    def is_disconnect(self, e: Any, connection: Any, cursor: Any) -> bool:
        return isinstance(e, sql.ProgrammingError) and str(e) == "the connection is closed"

    def get_table_names(self, connection: Any, schema: Any = None, sqlite_include_internal: bool = False, **options: Any) -> Any:
        """Hides the record of the migrations, so that tools do not try to drop it."""
        names = super().get_table_names(connection, schema, sqlite_include_internal=sqlite_include_internal, **options)
        return [it for it in names if sqlite_include_internal or not it.startswith("_bookshop_")]


registry.register("sqlite.bookshop", __name__, "Dialect")
