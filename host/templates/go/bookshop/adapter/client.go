//go:build wasip1

// Sends the requests of http.DefaultTransport through the host.

package adapter

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"unicode/utf8"

	outgoing "{{module}}/bookshop/generated/wasi_http_outgoing_handler"
	types "{{module}}/bookshop/generated/wasi_http_types"
	wit "{{module}}/bookshop/generated/wit/types"
)

// installTransport keeps the default an *http.Transport, because libraries assert that type.
func installTransport() {
	standard := http.DefaultTransport.(*http.Transport)
	standard.DialContext = func(context.Context, string, string) (net.Conn, error) { return nil, errNoSockets }
	// Otherwise Go's HTTP/2 registers itself for https.
	standard.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{}
	standard.RegisterProtocol("http", transport{types.MakeSchemeHttp()})
	standard.RegisterProtocol("https", transport{types.MakeSchemeHttps()})
}

type transport struct{ scheme types.Scheme }

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	future, body, err := t.begin(ctx, request)
	if err != nil {
		cancel(err)
		if request.Body != nil {
			request.Body.Close()
		}
		return nil, err
	}
	// The server may respond before it has read the whole request.
	go upload(body, request.Body, cancel)
	release := func() {
		cancel(nil)
		future.Drop()
	}
	if err := await(ctx, future.Subscribe()); err != nil {
		release()
		return nil, err
	}
	result := future.Get().Some().Ok()
	if result.IsErr() {
		release()
		return nil, httpError{result.Err()}
	}
	incoming := result.Ok()
	status, header := int(incoming.Status()), fromFields(incoming.Headers())
	return &http.Response{
		Status:        fmt.Sprintf("%d %s", status, http.StatusText(status)),
		StatusCode:    status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        header,
		ContentLength: contentLength(header),
		Request:       request,
		Body: newReader(ctx, incoming.Consume().Ok(), func() {
			incoming.Drop()
			release()
		}),
	}, nil
}

// begin sends the request's headers.
func (t transport) begin(ctx context.Context, request *http.Request) (*types.FutureIncomingResponse, *writer, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, nil, err
	}
	method, host, path := cmp.Or(request.Method, "GET"), request.URL.Host, request.URL.RequestURI()
	header := request.Header.Clone()
	header.Del("Content-Length")
	isEmpty := request.Body == nil || request.Body == http.NoBody
	if request.ContentLength > 0 || isEmpty && slices.Contains([]string{"POST", "PUT", "PATCH"}, method) {
		header.Set("Content-Length", strconv.FormatInt(max(request.ContentLength, 0), 10))
	}
	if _, ok := header["User-Agent"]; !ok {
		header.Set("User-Agent", "Go-http-client/1.1")
	}
	head := types.MakeOutgoingRequest(toFields(header))
	defer head.Drop()
	if !utf8.ValidString(method+" "+host+" "+path) ||
		head.SetMethod(types.MakeMethodOther(method)).IsErr() ||
		head.SetScheme(wit.Some(t.scheme)).IsErr() ||
		head.SetAuthority(wit.Some(host)).IsErr() ||
		head.SetPathWithQuery(wit.Some(path)).IsErr() {
		return nil, nil, errInvalidRequest
	}
	body := newWriter(ctx, head.Body().Ok())
	begun := outgoing.Handle(head, wit.None[*types.RequestOptions]())
	if begun.IsErr() {
		body.abort()
		return nil, nil, httpError{begun.Err()}
	}
	return begun.Ok(), body, nil
}

// upload sends the request's body. Only a fault of the source fails the request: if the server
// stops reading, its response or the host's error says why.
func upload(to *writer, from io.ReadCloser, fail func(error)) {
	var err error
	if from != nil {
		defer from.Close()
		_, err = io.Copy(to, from)
	}
	if err != nil && to.err == nil {
		fail(err)
	}
	if err != nil || to.flush() != nil {
		to.abort()
	} else if err := to.finish(); err != nil {
		fail(err)
	}
}
