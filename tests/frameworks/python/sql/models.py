"""The tables of the migrations, for SQLAlchemy."""

from datetime import datetime
from typing import Any

from sqlalchemy import JSON, ForeignKey, func
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, relationship


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str]
    balance: Mapped[int]
    books: Mapped[list["Book"]] = relationship(back_populates="owner", order_by="Book.title")


class Transfer(Base):
    __tablename__ = "transfers"
    id: Mapped[int] = mapped_column(primary_key=True)
    source_id: Mapped[int]
    target_id: Mapped[int]
    amount: Mapped[int]


class Book(Base):
    __tablename__ = "books"
    id: Mapped[int] = mapped_column(primary_key=True)
    title: Mapped[str]
    price: Mapped[float | None]
    is_sold: Mapped[bool] = mapped_column(default=False)
    cover: Mapped[bytes | None]
    added: Mapped[datetime] = mapped_column(server_default=func.now())
    details: Mapped[Any] = mapped_column(JSON, nullable=True)
    owner_id: Mapped[int | None] = mapped_column(ForeignKey("accounts.id"))
    owner: Mapped[Account | None] = relationship(back_populates="books")
