import unittest

from bookshop import fakes
from service import app


class Todos(unittest.TestCase):
    def setUp(self) -> None:
        fakes.reset()
        self.client = app.test_client()

    def test_adds_changes_and_deletes_an_item(self) -> None:
        url = self.client.post("/todos", json={"title": "Read"}).get_json()["url"]
        self.client.patch(url, json={"completed": True})
        self.assertEqual([(it["title"], it["completed"]) for it in self.client.get("/todos").get_json()], [("Read", True)])
        self.client.delete(url)
        self.assertEqual(self.client.get(url).status_code, 404)

    def test_rejects_invalid_items(self) -> None:
        bodies: list[object] = [[], {}, {"title": " "}, {"title": "Read", "order": "first"}]
        for body in bodies:
            self.assertEqual(self.client.post("/todos", json=body).status_code, 400)

    def test_the_page_escapes_titles(self) -> None:
        page = self.client.post("/", data={"title": "<b>Read</b>"}, follow_redirects=True)
        self.assertIn("&lt;b&gt;Read", page.text)
