import unittest

from bookshop import fakes
from service import CHECKS, app


class Natively(unittest.TestCase):
    def setUp(self) -> None:
        fakes.reset()
        fakes.migrate("../migrations")

    def test_the_checks_pass(self) -> None:
        for name in CHECKS:
            with self.subTest(name):
                self.assertEqual(app.test_client().post(f"/checks/{name}").text, "passed")

    def test_a_transfer(self) -> None:
        app.test_client().post("/transfer/30")
        self.assertEqual(app.test_client().get("/bank").json, {"Ann": 70, "Bob": 130, "transfers": [30]})
