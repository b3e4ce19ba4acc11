import unittest

from wishes import BOOKS_MAX, add, popular, remove


class Wishes(unittest.TestCase):
    def test_a_book_is_on_a_list_once(self):
        wishes = {}
        add(wishes, "Ann", "Emma")
        self.assertEqual(add(wishes, "Ann", "Book A"), ["Emma", "Book A"])
        self.assertEqual(add(wishes, "Ann", "Emma"), ["Emma", "Book A"])
        self.assertEqual(remove(wishes, "Ann", "Emma"), ["Book A"])
        self.assertEqual(remove(wishes, "Ann", "Book A"), [])
        self.assertEqual(remove(wishes, "Bob", "Emma"), [])
        self.assertEqual(wishes, {})

    def test_a_list_has_an_end(self):
        wishes = {}
        for number in range(BOOKS_MAX + 1):
            books = add(wishes, "Ann", f"Volume {number}")
        self.assertEqual(len(books), BOOKS_MAX)

    def test_what_most_wish_for_comes_first(self):
        wishes = {"Ann": ["Emma", "Book A"], "Bob": ["Emma"]}
        self.assertEqual(popular(wishes, 5), [("Emma", 2), ("Book A", 1)])
        self.assertEqual(popular(wishes, 1), [("Emma", 2)])


if __name__ == "__main__":
    unittest.main()
