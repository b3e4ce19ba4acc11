"""Fraud signals. Plain Python: an order is the dictionary that `subject` in `app.py` builds."""

import math

# The default score at or above which an order is rejected.
THRESHOLD = 0.8
# The maximum number of reasons returned.
REASONS_MAX = 3

# The most common disposable e-mail providers.
DISPOSABLE = {
    "10minutemail.com",
    "discard.email",
    "dispostable.com",
    "fakeinbox.com",
    "getnada.com",
    "guerrillamail.com",
    "guerrillamail.net",
    "mailcatch.com",
    "maildrop.cc",
    "mailinator.com",
    "mailnesia.com",
    "mintemail.com",
    "sharklasers.com",
    "temp-mail.org",
    "tempmail.com",
    "throwawaymail.com",
    "trashmail.com",
    "yopmail.com",
}

# The log-odds of fraud for an order without any signal.
ORDINARY = -5.0


def is_disposable(contact: str) -> bool:
    """Whether an address is at one of these providers or their subdomains."""
    labels = contact.rpartition("@")[2].strip().lower().split(".")
    domains = {".".join(labels[start:]) for start in range(len(labels))}
    return "@" in contact and not DISPOSABLE.isdisjoint(domains)


def is_test_card(number: str) -> bool:
    """Whether the number is that of a well-known test card."""
    digits = "".join(digit for digit in number if digit in "0123456789")
    return digits.startswith("999") or digits.endswith("0000")


def signs(subject: dict, hour_utc: int) -> list[tuple[float, str]]:
    """Returns each signal's explanation and its contribution to the log-odds of fraud."""
    local = subject["contact"].partition("@")[0].lower()
    digits = sum(letter.isdigit() for letter in local)
    words = [word for word in subject["name"].lower().split() if len(word) > 2]
    found = {
        "The e-mail address contains many digits.": 2.5 * (digits * 3 > len(local)),
        "The e-mail address contains no part of the customer's name.": 1.5
        * (bool(words) and not any(word in local for word in words)),
        "The number of copies is unusual.": min(subject["copies"] / 10, 4.0) * (subject["copies"] > 10),
        "Fast shipping was requested.": 0.8 * subject["is_fast"],
        "The order was placed at night.": 0.7 * (hour_utc < 5),
        "The order has no device information.": 0.4 * (not subject["has_device"]),
    }
    return sorted(((weight, text) for text, weight in found.items() if weight), reverse=True)


def assess(subject: dict, hour_utc: int) -> tuple[float, list[str]]:
    """Returns the probability of fraud, from 0 to 1, and the strongest reasons."""
    found = signs(subject, hour_utc)
    score = 1 / (1 + math.exp(-ORDINARY - sum(weight for weight, _ in found)))
    return score, [text for _, text in found[:REASONS_MAX]]


def threshold(text: str | None) -> float:
    """Returns the configured threshold, or the default if it is missing or invalid."""
    try:
        value = float(text or THRESHOLD)
    except ValueError:
        return THRESHOLD
    return value if 0 <= value <= 1 else THRESHOLD
