"""Stands in for the `ssl` module, which this Python lacks and which HTTP clients and anyio import.

The host performs TLS for HTTP requests and always verifies the certificate, so a context has no effect.
Anything that would need TLS inside the instance raises `SSLError`.
"""

import enum
from typing import Any, NoReturn

# urllib3 refuses to load unless these name a recent OpenSSL.
OPENSSL_VERSION = "OpenSSL 3.0.0 (placeholder; the host performs TLS)"
OPENSSL_VERSION_INFO = (3, 0, 0, 0, 0)
OPENSSL_VERSION_NUMBER = 0x30000000
HAS_SNI = HAS_ALPN = HAS_NEVER_CHECK_COMMON_NAME = True
PROTOCOL_TLS, PROTOCOL_TLS_CLIENT, PROTOCOL_TLS_SERVER = 2, 16, 17

VerifyMode = enum.IntEnum("VerifyMode", "CERT_NONE CERT_OPTIONAL CERT_REQUIRED", start=0)
CERT_NONE, CERT_OPTIONAL, CERT_REQUIRED = VerifyMode
TLSVersion = enum.IntEnum("TLSVersion", "MINIMUM_SUPPORTED SSLv3 TLSv1 TLSv1_1 TLSv1_2 TLSv1_3 MAXIMUM_SUPPORTED")
Purpose = enum.Enum("Purpose", "SERVER_AUTH CLIENT_AUTH")


class SSLError(OSError): ...


class SSLCertVerificationError(SSLError, ValueError): ...


class SSLEOFError(SSLError): ...


class SSLSyscallError(SSLError): ...


class SSLWantReadError(SSLError): ...


class SSLWantWriteError(SSLError): ...


class SSLZeroReturnError(SSLError): ...


CertificateError = SSLCertVerificationError


class SSLSocket: ...


class SSLObject: ...


class MemoryBIO: ...


class SSLContext:
    options = verify_flags = 0
    verify_mode = CERT_REQUIRED
    check_hostname = True
    post_handshake_auth = None

    def __init__(self, protocol: int = PROTOCOL_TLS_CLIENT) -> None:
        self.protocol = protocol

    def _ignore(self, *args: Any, **kwargs: Any) -> None:
        """Accepts a setting that the host decides."""

    def _refuse(self, *args: Any, **kwargs: Any) -> NoReturn:
        raise SSLError("TLS is available only for HTTP requests, without client certificates, because the host performs it")

    load_default_certs = load_verify_locations = set_alpn_protocols = set_ciphers = set_default_verify_paths = _ignore
    load_cert_chain = wrap_bio = wrap_socket = _refuse


def create_default_context(*args: Any, **kwargs: Any) -> SSLContext:
    return SSLContext()


_create_default_https_context = _create_unverified_context = create_default_context


def __getattr__(name: str) -> int:
    if name.startswith(("OP_", "VERIFY_")):
        return 0
    raise AttributeError(f"ssl.{name} is not available in WebAssembly")
