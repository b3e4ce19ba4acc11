"""Password hashing. The host computes the hashes, so they do not count towards `limits.cpu`."""

from ._backend import backend


def hash(password: str) -> str:
    """Returns an argon2id hash with a random salt."""
    return backend.password_hash(_text(password))


def verify(password: str, hashed: str) -> bool:
    """Checks a password against an argon2, bcrypt, scrypt or PBKDF2 hash. Raises `PasswordError` if the hash is malformed."""
    return backend.password_verify(_text(password), _text(hashed))


def needs_rehash(hashed: str) -> bool:
    """Returns whether `hashed` is weaker than a new hash. If so, replace it after a successful login."""
    return backend.password_needs_rehash(_text(hashed))


def _text(value: str) -> str:
    # The bindings trap on a wrong type or a lone surrogate, so both must raise here.
    if not isinstance(value, str):
        raise TypeError(f"expected a str, not {type(value).__name__}")
    value.encode()
    return value
