"""Checks of `bookshop.sql`. The same functions run against the fake and in a component, each with an empty table `books`."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import date, datetime
from decimal import Decimal
from typing import Any

from bookshop import sql

ADD = "INSERT INTO books (title) VALUES (?)"
CHECKS: dict[str, Callable[[], None]] = {}


def check(function: Callable[[], None]) -> None:
    CHECKS[function.__name__] = function


def same(actual: object, expected: object) -> None:
    assert actual == expected, f"{actual!r} should be {expected!r}"


@contextmanager
def raises(kind: type[Exception], text: str = "", **attributes: object) -> Iterator[None]:
    try:
        yield
    except kind as error:
        assert text in str(error), error
        same({name: getattr(getattr(error, "orig", error), name) for name in attributes}, attributes)
    else:
        raise AssertionError(f"no {kind.__name__}")


def titles() -> list[str]:
    return [title for (title,) in sql.connect(autocommit=True).execute("SELECT title FROM books ORDER BY title")]


@check
def values_keep_their_types() -> None:
    values = (None, -(2**63), 2**63 - 1, 1.5, float("inf"), "", "Ülo\0'", b"", b"\0\xff")
    same(sql.connect().execute(f"SELECT {', '.join('?' * len(values))}", values).fetchone(), values)


@check
def other_types_are_adapted() -> None:
    values = (True, bytearray(b"a"), Decimal("0.10"), date(2020, 1, 2), datetime.fromisoformat("2020-01-02T03:04:05"))
    same(sql.connect().execute("SELECT ?, ?, ?, ?, ?", values).fetchone(), (1, b"a", "0.10", "2020-01-02", "2020-01-02 03:04:05"))


@check
def parameters_have_names() -> None:
    same(sql.connect().execute("SELECT :b, @a, $b", {"a": 1, "b": 2, "unused": object()}).fetchall(), [(2, 1, 2)])


@check
def bad_parameters_raise() -> None:
    cases: list[tuple[Any, type[Exception], str]] = [
        ((2**63,), sql.DataError, "parameter 1"),
        (("\ud800",), sql.DataError, "surrogate"),
        (([],), sql.ProgrammingError, "cannot be a list"),
        ("a", sql.ProgrammingError, "(value,)"),
        ((), sql.ProgrammingError, ""),
        ((1, 2), sql.ProgrammingError, ""),
    ]
    for parameters, kind, text in cases:
        with raises(kind, text):
            sql.connect().execute("SELECT ?", parameters)


@check
def a_cursor_describes_and_fetches() -> None:
    with sql.connect() as db, db.cursor() as cursor:
        same((cursor.executemany(ADD, ((it,) for it in "abcd")).rowcount, cursor.description), (4, None))
        added = cursor.execute(ADD, ["e"]).lastrowid
        same(cursor.execute("SELECT title AS name FROM books ORDER BY id").description[0][0], "name")
        same((cursor.fetchone(), cursor.fetchmany(2), list(cursor), cursor.fetchone()), (("a",), [("b",), ("c",)], [("d",), ("e",)], None))
        same([it[0] for it in cursor.execute("SELECT id FROM books WHERE 0").description], ["id"])
        same(cursor.execute("UPDATE books SET price = 1 WHERE title < 'c'").rowcount, 2)
        cursor.row_factory = sql.Row
        same(dict(cursor.execute("DELETE FROM books WHERE id = ? RETURNING title", [added]).fetchone()), {"title": "e"})
    with raises(sql.ProgrammingError, "closed"):
        cursor.fetchall()


@check
def errors_carry_the_code() -> None:
    with sql.connect() as db:
        db.execute(ADD, ["a"])
        with raises(sql.IntegrityError, "books.title", sqlite_errorcode=2067, sqlite_errorname="SQLITE_CONSTRAINT_UNIQUE", can_retry=False):
            db.executemany(ADD, [["b"], ["a"]])
        with raises(sql.OperationalError, "no such table", sqlite_errorname="SQLITE_ERROR"):
            db.execute("SELECT * FROM absent")
        with raises(sql.NotSupportedError):
            db.execute("ATTACH ':memory:' AS other")
    same(titles(), ["a"])


@check
def only_a_commit_shows_changes() -> None:
    db = sql.connect()
    db.execute(ADD, ["a"])
    same((db.in_transaction, titles()), (True, []))
    db.commit()
    with raises(LookupError), db:
        db.execute(ADD, ["b"])
        raise LookupError
    db.execute(ADD, ["c"])
    db.close()
    sql.connect().execute(ADD, ["dropped"])
    sql.connect(autocommit=True).execute(ADD, ["d"])
    same(titles(), ["a", "d"])


@check
def statements_control_transactions() -> None:
    for db in (sql.connect(), sql.connect(autocommit=True)):
        add = "INSERT INTO books (title) SELECT 'kept ' || count(*) FROM books"
        for text in ("SELECT 1", "-- first\r\nbegin immediate;", add, "SAVEPOINT s", add, "ROLLBACK TO s", "END TRANSACTION", "BEGIN", add):
            db.execute(text)
        with raises(sql.OperationalError, "within a transaction"):
            db.execute("BEGIN")
        db.execute("ROLLBACK")
    same(titles(), ["kept 0", "kept 1"])


@check
def a_script_is_atomic() -> None:
    db = sql.connect()
    same(db.executescript("BEGIN;\nINSERT INTO books (title) VALUES ('a;'); INSERT INTO books (title) VALUES ('b');\nCOMMIT;\n").rowcount, 2)
    with raises(sql.IntegrityError):
        db.executescript("DELETE FROM books; INSERT INTO books (title) VALUES (NULL)")
    db.commit()
    same(titles(), ["a;", "b"])


@check
def a_deferred_constraint_fails_the_commit() -> None:
    db = sql.connect()
    db.execute("INSERT INTO books (title, owner_id) VALUES ('a', 99)")
    with raises(sql.IntegrityError, "FOREIGN KEY"):
        db.commit()
    same((db.in_transaction, titles()), (False, []))


@check
def a_conflict_ends_the_whole_transaction() -> None:
    db, other = sql.connect(), sql.connect(autocommit=True)
    db.execute("SELECT count(*) FROM books")
    other.execute(ADD, ["a"])
    with raises(sql.OperationalError, sqlite_errorname="SQLITE_BUSY", can_retry=True):
        db.execute(ADD, ["b"])
    for step in (lambda: db.execute(ADD, ["c"]), db.commit):
        with raises(sql.OperationalError, can_retry=True):
            step()
    db.execute("SELECT * FROM accounts")
    other.execute(ADD, ["d"])
    db.execute(ADD, ["e"])
    db.commit()
    same(titles(), ["a", "d", "e"])


@check
def a_read_only_connection_refuses_writes() -> None:
    for autocommit in (False, True):
        with raises(sql.DatabaseError):
            sql.connect(mode="read-only", autocommit=autocommit).execute(ADD, ["a"])
    with raises(sql.ProgrammingError, "read-only"):
        sql.connect(mode="exclusive")
    same(titles(), [])
