import unittest

import checkout
import fraud

CLEAN = {
    "name": "John Doe",
    "contact": "john.doe@example.com",
    "is_test_card": False,
    "copies": 1,
    "is_fast": False,
    "has_device": False,
}


class Store:
    """A minimal fake of the host's scratch cache."""

    def __init__(self):
        self.values, self.revision = {}, 0

    def get(self, key):
        return self.values.get(key)

    def replace(self, key, revision, text):
        if self.values.get(key, (None, None))[1] != revision:
            return False
        self.revision += 1
        self.values[key] = (text, self.revision)
        return True

    def delete(self, key, revision):
        return self.values.pop(key, (None, None))[1] == revision


class Signs(unittest.TestCase):
    def test_an_ordinary_order_is_accepted_at_any_hour(self):
        for hour in range(24):
            self.assertLess(fraud.assess(CLEAN, hour)[0], fraud.THRESHOLD)

    def test_an_order_full_of_signs_is_suspected_and_told_why(self):
        signs = {"contact": "x8814920@cards.xyz", "copies": 40, "is_fast": True}
        score, reasons = fraud.assess(CLEAN | signs, 3)
        self.assertGreater(score, fraud.THRESHOLD)
        self.assertEqual(len(reasons), fraud.REASONS_MAX)

    def test_throw_away_addresses_and_test_cards_are_known(self):
        for contact, expected in {
            "john@mailinator.com": True,
            "john@EU.Mailinator.com ": True,
            "john@notmailinator.com": False,
            "mailinator.com": False,
        }.items():
            self.assertEqual(fraud.is_disposable(contact), expected, contact)
        self.assertTrue(fraud.is_test_card("4111 1111 1111 0 000"))
        self.assertFalse(fraud.is_test_card("4111 1111 1111 1111"))

    def test_a_threshold_that_makes_no_sense_is_not_used(self):
        self.assertEqual(fraud.threshold("0.5"), 0.5)
        for text in [None, "", "high", "7", "nan"]:
            self.assertEqual(fraud.threshold(text), fraud.THRESHOLD)


class Events(unittest.TestCase):
    def test_an_event_waits_for_its_turn_and_is_done_once(self):
        store, start = Store(), (1, 0, 0, 0)
        with self.assertRaises(checkout.UnknownOrder):
            checkout.perform(store, "check-user-fraud", "1", start, {}, dict)
        self.assertEqual(checkout.init(store, "1", start, CLEAN), (1, 0, 1, 0))
        with self.assertRaises(checkout.TooEarly) as error:
            checkout.perform(store, "check-user-fraud", "1", start, {}, dict)
        self.assertEqual(error.exception.args, (["verify-user"],))
        clock, done = (2, 2, 1, 0), {"verify-user": (1, 2, 0, 0)}
        answer = checkout.perform(store, "check-user-fraud", "1", clock, done, lambda _: {"code": None})
        self.assertEqual(answer, ({"code": None}, (2, 2, 2, 0)))
        again = checkout.perform(store, "check-user-fraud", "1", start, {}, lambda _: {"code": "OTHER"})
        self.assertEqual(again, answer)

    def test_an_order_is_forgotten_by_whoever_knows_all_of_it(self):
        store = Store()
        clock = checkout.init(store, "1", (1, 0, 0, 0), CLEAN)
        with self.assertRaises(checkout.Ahead):
            checkout.clear(store, "1", (1, 0, 0, 0))
        checkout.clear(store, "1", clock)
        checkout.clear(store, "1", clock)
        self.assertEqual(store.values, {})

    def test_what_another_version_kept_is_handed_over_again(self):
        store = Store()
        store.replace("order/1", None, "\x01\x02")
        with self.assertRaises(checkout.UnknownOrder):
            checkout.perform(store, "check-user-fraud", "1", (1, 0, 0, 0), {}, dict)
        self.assertEqual(checkout.init(store, "1", (1, 0, 0, 0), CLEAN), (1, 0, 1, 0))


if __name__ == "__main__":
    unittest.main()
