//go:build wasip1

package adapter

import (
	"errors"
	"fmt"

	types "{{module}}/bookshop/generated/wasi_http_types"
)

var (
	errNoSockets      = errors.New("a Go service has no sockets: use http.DefaultTransport for HTTP, and bookshop/postgres for PostgreSQL")
	errInvalidRequest = errors.New("the method or the URL has invalid characters: escape them with net/url")
	errEnded          = errors.New("the response ended when its handler returned")
)

var reasons = map[uint8]string{
	types.ErrorCodeDnsTimeout:              "DNS timeout",
	types.ErrorCodeDnsError:                "no such host",
	types.ErrorCodeDestinationNotFound:     "no such host",
	types.ErrorCodeDestinationUnavailable:  "the server is unavailable",
	types.ErrorCodeDestinationIpProhibited: "the server's address is not granted: see the service's log",
	types.ErrorCodeDestinationIpUnroutable: "no route to the server",
	types.ErrorCodeConnectionRefused:       "connection refused",
	types.ErrorCodeConnectionTerminated:    "connection closed",
	types.ErrorCodeConnectionTimeout:       "connection timeout",
	types.ErrorCodeConnectionReadTimeout:   "read timeout",
	types.ErrorCodeConnectionWriteTimeout:  "write timeout",
	types.ErrorCodeConnectionLimitReached:  "too many connections",
	types.ErrorCodeTlsProtocolError:        "TLS handshake failed: check that the host trusts the server's certificate",
	types.ErrorCodeTlsCertificateError:     "the server's certificate is not trusted",
	types.ErrorCodeTlsAlertReceived:        "the server refused the TLS handshake",
	types.ErrorCodeHttpRequestDenied:       `the server is not granted: add "http:HOST:PORT" to the service's grants`,
	types.ErrorCodeHttpRequestBodySize:     "the request body differs from its ContentLength",
	types.ErrorCodeHttpRequestUriInvalid:   "invalid URL",
	types.ErrorCodeHttpResponseIncomplete:  "incomplete response",
	types.ErrorCodeHttpResponseTimeout:     "response timeout",
	types.ErrorCodeHttpProtocolError:       "HTTP protocol error",
}

// httpError is a failure that the host reported.
type httpError struct{ code types.ErrorCode }

func (e httpError) Error() string {
	if e.code.Tag() == types.ErrorCodeInternalError {
		return e.code.InternalError().SomeOr("internal error of the host")
	}
	if reason, ok := reasons[e.code.Tag()]; ok {
		return reason
	}
	return fmt.Sprintf("case %d of wasi:http's error-code", e.code.Tag())
}

// Timeout is for url.Error and os.IsTimeout.
func (e httpError) Timeout() bool {
	switch e.code.Tag() {
	case types.ErrorCodeDnsTimeout, types.ErrorCodeConnectionTimeout, types.ErrorCodeConnectionReadTimeout,
		types.ErrorCodeConnectionWriteTimeout, types.ErrorCodeHttpResponseTimeout:
		return true
	}
	return false
}
