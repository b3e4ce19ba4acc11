"""`bookshop:shop/fraud-detection`: a hot-swappable replacement for the Rust component."""

import checkout
import fraud
from componentize_py_types import Err
from wit_world import exports
from wit_world.exports.fraud_detection import Judgement
from wit_world.imports import call_error, context, logging, scratch, store, types

SERVICE = "fraud-detection"
# Several times the time limit of a checkout.
TTL_MS = 30_000
RETRY_AFTER_MS = 1_000
EVENTS = {event.name.lower().replace("_", "-"): event for event in types.Event}
NAMES = {event: name for name, event in EVENTS.items()}


class Scratch:
    """Adapts the host's scratch cache to the store interface of `checkout`."""

    def get(self, key: str):
        found = scratch.get(key)
        return found and (found[0].decode(errors="replace"), found[1])

    def replace(self, key: str, revision, text: str) -> bool:
        return self._done(lambda: scratch.put_if(key, revision, text.encode(), TTL_MS))

    def delete(self, key: str, revision) -> bool:
        return self._done(lambda: scratch.delete_if(key, revision))

    def _done(self, act) -> bool:
        try:
            act()
        except Err as error:
            if isinstance(error.value, scratch.ScratchError_Conflict):
                return False
            raise checkout.Busy from error
        return True


def counts(clock: types.VectorClock) -> checkout.Clock:
    return (clock.orchestrator, clock.transaction_verification, clock.fraud_detection, clock.suggestions)


def busy() -> call_error.CallError:
    return call_error.CallError_Overloaded(call_error.Overload(SERVICE, RETRY_AFTER_MS))


def subject(order: types.Order) -> dict:
    """Extracts the features to assess. Of the card, only whether it is a test card is stored."""
    return {
        "name": order.user.name,
        "contact": order.user.contact,
        "is_test_card": fraud.is_test_card(order.credit_card.number),
        "copies": sum(max(item.quantity, 0) for item in order.items),
        "is_fast": order.shipping_method != types.ShippingMethod.STANDARD,
        "has_device": bool(order.device or order.browser),
    }


def verdict(code: str | None, message: str = "") -> types.Verdict:
    if code is None:
        return types.Verdict_Accepted()
    return types.Verdict_Rejected(types.Rejection(code, message, SERVICE))


def perform(event: str, order_id: str, progress: types.Progress, work) -> tuple[dict, types.VectorClock]:
    done = {NAMES[it.event]: counts(it.clock) for it in progress.done}
    try:
        answer, clock = checkout.perform(Scratch(), event, order_id, counts(progress.clock), done, work)
    except checkout.UnknownOrder:
        raise Err(types.EventError_UnknownOrder(order_id)) from None
    except checkout.TooEarly as error:
        missing = [EVENTS[name] for name in error.args[0]]
        raise Err(types.EventError_OutOfOrder(types.EventOrder(EVENTS[event], missing))) from None
    except checkout.Busy:
        raise Err(types.EventError_Call(busy())) from None
    if answer["code"]:
        logging.log(logging.Level.WARN, "fraud", f"order {order_id} rejected: {answer['code']}")
    return answer, types.VectorClock(*clock)


def judge_user(subject: dict) -> dict:
    if fraud.is_disposable(subject["contact"]):
        return {"code": "FRAUD_DISPOSABLE_EMAIL", "message": "Orders require a permanent e-mail address."}
    return {"code": None, "message": ""}


def judge_card(subject: dict) -> dict:
    score, reasons = fraud.assess(subject, context.now_ms() // 3_600_000 % 24)
    judged = {"code": None, "message": "", "score": score, "reasons": reasons}
    if subject["is_test_card"]:
        judged |= {"code": "FRAUD_TEST_CARD", "message": "This credit card is known to be used for fraud."}
    elif score >= fraud.threshold(store.get("threshold")):
        judged |= {"code": "FRAUD_SUSPECTED", "message": " ".join(["The order looks like fraud.", *reasons])}
    return judged


class FraudDetection(exports.FraudDetection):
    def init(self, order: types.Order, progress: types.Progress) -> types.VectorClock:
        try:
            clock = checkout.init(Scratch(), order.id, counts(progress.clock), subject(order))
        except checkout.Busy:
            raise Err(busy()) from None
        return types.VectorClock(*clock)

    def check_user_fraud(self, order_id: str, progress: types.Progress) -> types.Step:
        answer, clock = perform("check-user-fraud", order_id, progress, judge_user)
        return types.Step(verdict(answer["code"], answer["message"]), clock)

    def check_card_fraud(self, order_id: str, progress: types.Progress) -> Judgement:
        answer, clock = perform("check-card-fraud", order_id, progress, judge_card)
        assessment = types.Assessment(answer["score"], answer["reasons"])
        return Judgement(verdict(answer["code"], answer["message"]), clock, assessment)

    def clear(self, order_id: str, final_clock: types.VectorClock) -> None:
        try:
            checkout.clear(Scratch(), order_id, counts(final_clock))
        except checkout.Ahead as error:
            raise Err(types.ClearError_Ahead(types.VectorClock(*error.args[0]))) from None
        except checkout.Busy:
            raise Err(types.ClearError_Call(busy())) from None
