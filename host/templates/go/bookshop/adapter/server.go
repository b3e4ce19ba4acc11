//go:build wasip1

// Turns one incoming request into a call of the program's handler.

package adapter

import (
	"context"
	"log"
	"net/http"
	"net/url"
	"runtime/debug"

	types "{{module}}/bookshop/generated/wasi_http_types"
)

// In the order of the cases of wasi:http's `method`.
var methods = []string{"GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"}

func serve(incoming *types.IncomingRequest, out *types.ResponseOutparam) {
	ctx, cancel := context.WithCancel(base)
	defer cancel()
	request, err := newRequest(ctx, incoming)
	defer request.Body.Close()
	w := &response{out: out, header: http.Header{}, isHead: request.Method == "HEAD", ctx: ctx, cancel: cancel}
	handler := server.Handler
	if handler == nil {
		handler = http.DefaultServeMux
	}

	hasReturned := false
	defer func() {
		if request.MultipartForm != nil {
			request.MultipartForm.RemoveAll()
		}
		if cause := recover(); cause != nil && cause != http.ErrAbortHandler {
			logger := server.ErrorLog
			if logger == nil {
				logger = log.Default()
			}
			logger.Printf("panic serving %s %s: %v\n%s", request.Method, request.URL.EscapedPath(), cause, debug.Stack())
		}
		if hasReturned {
			w.finish()
		} else {
			w.fail()
		}
	}()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else {
		handler.ServeHTTP(w, request)
	}
	hasReturned = true
}

// newRequest returns a request even with an error. Closing its body drops incoming.
func newRequest(ctx context.Context, incoming *types.IncomingRequest) (*http.Request, error) {
	request := &http.Request{
		Proto:      "HTTP/1.1",
		ProtoMajor: 1,
		ProtoMinor: 1,
		Header:     fromFields(incoming.Headers()),
		Host:       incoming.Authority().SomeOr(""),
		RequestURI: incoming.PathWithQuery().SomeOr("/"),
		// wasi:http has no client address, but middleware expects one that parses.
		RemoteAddr: "0.0.0.0:0",
	}
	if method := incoming.Method(); method.Tag() == types.MethodOther {
		request.Method = method.Other()
	} else {
		request.Method = methods[method.Tag()]
	}
	request.Header.Del("Host")
	request.ContentLength = contentLength(request.Header)
	if request.Method == "GET" || request.Method == "HEAD" {
		request.ContentLength = max(request.ContentLength, 0)
	}
	request.Body = newReader(context.Background(), incoming.Consume().Ok(), incoming.Drop)
	var err error
	request.URL, err = url.ParseRequestURI(request.RequestURI)
	return request.WithContext(ctx), err
}
