"""Checks of the SQLAlchemy dialect, which run like those of `dbapi_checks.py`."""

from datetime import datetime

import sqlalchemy as sa
from dbapi_checks import check, raises, same, titles
from models import Account, Book
from sqlalchemy.dialects.sqlite import insert
from sqlalchemy.orm import Session, joinedload, selectinload

engine = sa.create_engine("sqlite+bookshop:///default")


@check
def relationships_load_and_columns_convert() -> None:
    noon = datetime.fromisoformat("2020-01-02T12:00:00.000005")
    with Session(engine) as session, session.begin():
        ann = session.scalars(sa.select(Account).filter_by(name="Ann")).one()
        ann.books += [Book(title="Emma", added=noon, details={"tags": ["õ"]}, cover=b"\0", is_sold=True), Book(title="Ulysses")]
    for options in ([], [joinedload(Account.books)], [selectinload(Account.books)]):
        with Session(engine) as session:
            emma, ulysses = session.scalars(sa.select(Account).filter_by(name="Ann").options(*options)).unique().one().books
            same((emma.added, emma.details, emma.cover, emma.is_sold, ulysses.added > noon), (noon, {"tags": ["õ"]}, b"\0", True, True))
            same(session.scalar(sa.select(Book.title).where(Book.details[("tags", 0)].as_string() == "õ")), "Emma")


@check
def statements_return_rows() -> None:
    with Session(engine) as session, session.begin():
        added = session.scalars(sa.insert(Book).returning(Book.id), [{"title": str(it), "price": 7} for it in range(300)]).all()
        same(len(set(added)), 300)
        upsert = insert(Book).values(title="7").on_conflict_do_update(index_elements=["title"], set_={"price": Book.price // 2})
        same(session.scalar(upsert.returning(Book.price)), 3)
        session.execute(sa.update(Book), [{"id": it, "price": 1} for it in added[:5]])
        same(session.execute(sa.delete(Book).filter_by(price=1)).rowcount, 5)


@check
def a_savepoint_contains_an_integrity_error() -> None:
    with Session(engine) as session, session.begin():
        with session.begin_nested():
            session.add(Book(title="a"))
        with raises(sa.exc.IntegrityError, sqlite_errorname="SQLITE_CONSTRAINT_UNIQUE"), session.begin_nested():
            session.add(Book(title="b"))
            session.flush()
            session.add(Book(title="a"))
        session.add(Book(title="c"))
        session.flush()
        same(titles(), [])
    same(titles(), ["a", "c"])


@check
def tables_are_reflected_created_and_dropped() -> None:
    metadata = sa.MetaData()
    metadata.reflect(engine)
    books = metadata.tables["books"]
    same(sorted(metadata.tables), ["accounts", "books", "transfers"])
    same(([it.target_fullname for it in books.foreign_keys], [it.name for it in books.indexes]), (["accounts.id"], ["books_by_owner"]))
    same([type(books.c[it].type).__name__ for it in ("added", "details")], ["DATETIME", "JSON"])
    notes = sa.Table("notes", metadata, sa.Column("id", sa.Integer, primary_key=True))
    metadata.create_all(engine)
    same(sa.inspect(engine).has_table("notes"), True)
    notes.drop(engine)
    same((sa.inspect(engine).has_table("notes"), sa.inspect(engine).get_schema_names()), (False, ["main"]))


@check
def isolation_levels_select_the_mode() -> None:
    with engine.execution_options(isolation_level="READ ONLY").connect() as connection, raises(sa.exc.DatabaseError):
        connection.execute(sa.insert(Book).values(title="read only"))
    for level in ("AUTOCOMMIT", "IMMEDIATE"):
        with engine.execution_options(isolation_level=level).connect() as connection:
            connection.execute(sa.insert(Book).values(title=level))
            same(connection.get_isolation_level(), level)
    with engine.connect() as connection:
        same((connection.get_isolation_level(), titles()), ("SERIALIZABLE", ["AUTOCOMMIT"]))
    with raises(sa.exc.ArgumentError, "sqlite+bookshop:///NAME"):
        sa.create_engine("sqlite+bookshop://default")
