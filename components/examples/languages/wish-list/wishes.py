"""Wish list logic. Plain Python: `wishes` is any dictionary, regardless of where it is stored."""

from collections.abc import MutableMapping

# The maximum length of a wish list.
BOOKS_MAX = 100

Wishes = MutableMapping[str, list[str]]


def add(wishes: Wishes, customer: str, book: str) -> list[str]:
    """Appends a book to a customer's list unless it is already listed. Returns the list."""
    books = wishes.get(customer, [])
    if book not in books and len(books) < BOOKS_MAX:
        books = [*books, book]
        wishes[customer] = books
    return books


def remove(wishes: Wishes, customer: str, book: str) -> list[str]:
    """Removes a book from a customer's list. Returns the list."""
    books = [other for other in wishes.get(customer, []) if other != book]
    if books:
        wishes[customer] = books
    else:
        wishes.pop(customer, None)
    return books


def popular(wishes: Wishes, count: int) -> list[tuple[str, int]]:
    """Returns the most wished-for books, each with its number of customers."""
    numbers: dict[str, int] = {}
    for books in wishes.values():
        for book in books:
            numbers[book] = numbers.get(book, 0) + 1
    return sorted(numbers.items(), key=lambda it: (-it[1], it[0]))[:count]
