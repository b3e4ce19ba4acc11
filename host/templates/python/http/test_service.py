import unittest

from service import app


def request(method: str, path: str) -> tuple[str, bytes]:
    statuses: list[str] = []
    body = app({"REQUEST_METHOD": method, "PATH_INFO": path}, lambda status, headers: statuses.append(status))
    return statuses[0], b"".join(body)


class Greetings(unittest.TestCase):
    def test_greets_by_name(self) -> None:
        self.assertEqual(request("GET", "/"), ("200 OK", b"Hello, world!\n"))
        self.assertEqual(request("GET", "/Ann"), ("200 OK", b"Hello, Ann!\n"))

    def test_rejects_other_methods(self) -> None:
        self.assertEqual(request("PUT", "/Ann")[0], "405 Method Not Allowed")
