"""Simulated customers who order continuously through a simulated load balancer and never retry."""

import http.client
import json
import random
import threading
import uuid

from tools import ROOT, until

ORDER = (ROOT / "config/order.json").read_bytes()
AT_ONCE = 4
PAUSE_S = 0.1


def request(address, path, body=None):
    """Returns the status and the body. The status is 0 if there was no response."""
    connection = http.client.HTTPConnection(address, timeout=30)
    try:
        connection.request("POST" if body else "GET", path, body, {"Idempotency-Key": str(uuid.uuid4())})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, repr(error)
    finally:
        connection.close()


def sells(address):
    return "Order Approved" in request(address, "/checkout", ORDER)[1]


class Customers:
    """Places orders at `endpoints` during a `with` block. On exit, asserts that no order failed or
    was lost.
    """

    def __init__(self, endpoints):
        self.endpoints, self.under_way = list(endpoints), []
        self.approved, self.failed = [], []
        self.lock, self.done = threading.Lock(), threading.Event()
        self.threads = [threading.Thread(target=self._order) for _ in range(AT_ONCE)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, error, *_):
        self.done.set()
        for thread in self.threads:
            thread.join()
        if error is None:
            assert self.approved and not self.failed, self.failed[:5]
            lost = [order for order in self.approved if request(self.endpoints[-1], f"/orders/{order}")[0] != 200]
            assert not lost, lost[:5]
            print(f"{len(self.approved)} orders, none failed or lost", flush=True)

    def add(self, address):
        with self.lock:
            self.endpoints.append(address)

    def remove(self, address):
        with self.lock:
            self.endpoints.remove(address)
        until(f"{address} has responded", lambda: address not in self.under_way)

    def go_on(self, when, late_max=0):
        """Waits for further orders, of which `late_max` may time out."""
        wanted = len(self.approved) + 40
        until(f"orders succeed {when}", lambda: len(self.failed) > late_max or len(self.approved) >= wanted)
        for late in [it for it in self.failed if it[1] == 504][:late_max]:
            self.failed.remove(late)
        assert not self.failed, f"{when}: {self.failed[:5]}"

    def _order(self):
        while not self.done.wait(PAUSE_S):
            with self.lock:
                address = random.choice(self.endpoints)
                self.under_way.append(address)
            status, text = request(address, "/checkout", ORDER)
            if "Order Approved" in text:
                self.approved.append(json.loads(text)["orderId"])
            else:
                self.failed.append((address, status, text))
            self.under_way.remove(address)
