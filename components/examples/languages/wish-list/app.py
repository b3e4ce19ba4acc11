"""Implements `wit/world.wit` on a dictionary that the host stores."""

import wishes
from kept import Kept
from wit_world import exports


class WishList(exports.WishList):
    def add(self, customer: str, book: str) -> list[str]:
        return wishes.add(Kept(), customer, book)

    def remove(self, customer: str, book: str) -> list[str]:
        return wishes.remove(Kept(), customer, book)

    def books(self, customer: str) -> list[str]:
        return Kept().get(customer, [])

    def popular(self, count: int) -> list[tuple[str, int]]:
        return wishes.popular(Kept(), count)
