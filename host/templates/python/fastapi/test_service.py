import unittest

from bookshop import fakes
from fastapi.testclient import TestClient
from service import app


class Todos(unittest.TestCase):
    def setUp(self) -> None:
        fakes.reset()
        self.client = TestClient(app)

    def test_adds_changes_and_deletes_an_item(self) -> None:
        url = self.client.post("/todos", json={"title": "Read"}).json()["url"]
        self.client.patch(url, json={"completed": True})
        self.assertEqual([(it["title"], it["completed"]) for it in self.client.get("/todos").json()], [("Read", True)])
        self.client.delete(url)
        self.assertEqual(self.client.get(url).status_code, 404)

    def test_rejects_invalid_items(self) -> None:
        bodies: list[object] = [[], {}, {"title": " "}, {"title": "Read", "order": "first"}]
        for body in bodies:
            self.assertEqual(self.client.post("/todos", json=body).status_code, 422)
