import unittest

from service import greet


class Greetings(unittest.TestCase):
    def test_greets_by_name(self) -> None:
        self.assertEqual(greet("Ann"), "Hello, Ann!")
