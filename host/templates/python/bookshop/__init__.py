"""The platform's features for a Python service. Every build rewrites this directory, so do not edit it.

Outside WebAssembly, the same names work on the in-memory data of `bookshop.fakes`.
"""

from . import config, metrics, passwords
from .errors import ConfigError, DatabaseError, Error, PasswordError, ServiceError, StoreError
from .postgres import Database
from .services import Service
from .stores import Store

__all__ = [
    "ConfigError",
    "Database",
    "DatabaseError",
    "Error",
    "PasswordError",
    "Service",
    "ServiceError",
    "Store",
    "StoreError",
    "config",
    "metrics",
    "passwords",
]
