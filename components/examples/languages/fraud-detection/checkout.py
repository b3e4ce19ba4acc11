"""An order's state from `init` to `clear`: its data, this service's clock, and past results.

Plain Python. A clock is a tuple with the counts of orchestrator, transaction verification, fraud
detection and suggestions. `store` has three functions. `get(key)` returns a string and its
revision, or None. `replace(key, revision, text)` and `delete(key, revision)` return whether the key
still had that revision.
"""

import json

# This service's index in a clock.
OWN = 2
# The predecessors of each event that this service runs.
AFTER = {"check-user-fraud": ["verify-user"], "check-card-fraud": ["verify-card", "check-user-fraud"]}
# The maximum number of attempts at a contended write. At most two events of an order overlap.
ATTEMPTS_MAX = 16

Clock = tuple[int, ...]


class UnknownOrder(Exception):
    """The order is missing or in another version's format. The caller must send it again."""


class TooEarly(Exception):
    """The event was requested too early. The argument lists the missing predecessors."""


class Ahead(Exception):
    """The order has events that the caller has not seen. The argument is the local clock."""


class Busy(Exception):
    """Every write attempt conflicted with a concurrent change."""


def later(clock: Clock, other: Clock) -> Clock:
    """Merges both clocks and counts a local event."""
    merged = [max(pair) for pair in zip(clock, other)]
    merged[OWN] += 1
    return tuple(merged)


def covers(clock: Clock, other: Clock) -> bool:
    """Whether `clock` includes every event in `other`."""
    return all(mine >= theirs for mine, theirs in zip(clock, other))


def read(store, order_id: str):
    """Returns the stored state of an order and its revision."""
    found = store.get("order/" + order_id)
    if found is None:
        return None, None
    try:
        kept = json.loads(found[0])
    except ValueError:
        kept = None
    return kept if isinstance(kept, dict) else None, found[1]


def write(store, order_id: str, revision, kept: dict) -> bool:
    return store.replace("order/" + order_id, revision, json.dumps(kept))


def init(store, order_id: str, clock: Clock, subject: dict) -> Clock:
    """Stores an order. An existing order is unchanged, except that its clock advances."""
    for _ in range(ATTEMPTS_MAX):
        kept, revision = read(store, order_id)
        kept = kept or {"clock": clock, "answers": {}, "subject": subject}
        kept["clock"] = later(kept["clock"], clock)
        if write(store, order_id, revision, kept):
            return kept["clock"]
    raise Busy


def perform(store, event: str, order_id: str, clock: Clock, done: dict[str, Clock], work) -> tuple[dict, Clock]:
    """Runs an event by calling `work` on the order's subject. A repeat gets the same result."""
    for _ in range(ATTEMPTS_MAX):
        kept, revision = read(store, order_id)
        if kept is None:
            raise UnknownOrder
        if event in kept["answers"]:
            answer, then = kept["answers"][event]
            return answer, tuple(then)
        missing = [it for it in AFTER[event] if it not in done or not covers(clock, done[it])]
        if missing:
            raise TooEarly(missing)
        answer, now = work(kept["subject"]), later(kept["clock"], clock)
        kept["clock"], kept["answers"][event] = now, (answer, now)
        if write(store, order_id, revision, kept):
            return answer, now
    raise Busy


def clear(store, order_id: str, final: Clock) -> None:
    """Deletes an order if the caller has seen all its events."""
    for _ in range(ATTEMPTS_MAX):
        kept, revision = read(store, order_id)
        if revision is None:
            return
        if kept and not covers(final, kept["clock"]):
            raise Ahead(tuple(kept["clock"]))
        if store.delete("order/" + order_id, revision):
            return
    raise Busy
