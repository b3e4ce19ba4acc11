"""Prints everything in a SQLite file or an SQL dump, as read by Python's own SQLite."""

import sqlite3
import sys
from pathlib import Path

file = Path(sys.argv[1])
database = sqlite3.connect(":memory:" if file.suffix == ".sql" else file)
if file.suffix == ".sql":
    database.executescript(file.read_text(encoding="utf-8"))
database.text_factory = lambda text: text.decode(errors="backslashreplace")
for query in [
    "PRAGMA integrity_check",
    "SELECT * FROM pragma_user_version, pragma_application_id",
    "SELECT type, name FROM sqlite_schema WHERE name != 'sqlite_stat4' ORDER BY name",
    "SELECT * FROM books, sqlite_sequence",
    "SELECT * FROM titles",
    "SELECT rowid, * FROM log",
    "SELECT rowid, * FROM search('persuasion')",
    "SELECT rowid FROM words('index')",
    'SELECT _rowid_, * FROM "odd ""name""; \'ü\'\n--"',
    "SELECT * FROM cells",
    "SELECT count(*) > 0 FROM sqlite_stat1",
]:
    print(ascii(database.execute(query).fetchall()))
