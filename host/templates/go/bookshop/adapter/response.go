//go:build wasip1

// The http.ResponseWriter.

package adapter

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	types "{{module}}/bookshop/generated/wasi_http_types"
	wit "{{module}}/bookshop/generated/wit/types"
)

// A response up to this size is sent in one piece with a Content-Length, unless it is flushed.
const bufferBytes = 16 << 10

type response struct {
	out    *types.ResponseOutparam
	isHead bool
	// The request's context, which ends when a write fails.
	ctx    context.Context
	cancel func()

	header http.Header
	// The status and the headers at the time of WriteHeader.
	status int
	frozen http.Header
	buffer []byte
	// Nil until the headers are sent.
	body    *writer
	isEnded bool
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) {
	if status < 100 || status > 999 {
		panic(fmt.Sprintf("invalid WriteHeader code %d", status))
	}
	if w.status == 0 && status >= 200 {
		w.status, w.frozen = status, w.header.Clone()
	}
}

func (w *response) allowsBody() bool {
	return w.status != http.StatusNoContent && w.status != http.StatusNotModified
}

func (w *response) Write(data []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if !w.allowsBody() {
		return 0, http.ErrBodyNotAllowed
	}
	if w.isEnded {
		return 0, errEnded
	}
	// Filling the buffer first gives the detection of the content type something to read.
	buffered := min(len(data), bufferBytes-len(w.buffer))
	w.buffer = append(w.buffer, data[:buffered]...)
	if buffered < len(data) {
		if err := w.send(data[buffered:]); err != nil {
			return 0, err
		}
	}
	return len(data), nil
}

// send sends the headers if necessary, then the buffer, then more.
func (w *response) send(more []byte) error {
	w.WriteHeader(http.StatusOK)
	if w.body == nil {
		if _, ok := w.frozen["Content-Type"]; !ok && len(w.buffer) > 0 && w.frozen.Get("Content-Encoding") == "" {
			w.frozen.Set("Content-Type", http.DetectContentType(w.buffer))
		}
		head := types.MakeOutgoingResponse(toFields(w.frozen))
		head.SetStatusCode(uint16(w.status))
		w.body = newWriter(context.Background(), head.Body().Ok())
		types.ResponseOutparamSet(w.out, wit.Ok[*types.OutgoingResponse, types.ErrorCode](head))
	}
	if !w.isHead {
		w.body.Write(w.buffer)
		w.body.Write(more)
	}
	w.buffer = w.buffer[:0]
	if w.body.flush() != nil {
		w.cancel()
	}
	return w.body.err
}

// Flush implements http.Flusher.
func (w *response) Flush() { w.FlushError() }

// FlushError is for http.ResponseController.
func (w *response) FlushError() error {
	if w.isEnded {
		return errEnded
	}
	return w.send(nil)
}

// EnableFullDuplex is for http.ResponseController. Reads and writes can always interleave.
func (w *response) EnableFullDuplex() error { return nil }

// CloseNotify implements http.CloseNotifier, which some frameworks require for streaming.
func (w *response) CloseNotify() <-chan bool {
	closed := make(chan bool, 1)
	context.AfterFunc(w.ctx, func() { closed <- true })
	return closed
}

// finish ends the response of a handler that returned.
func (w *response) finish() {
	w.WriteHeader(http.StatusOK)
	_, hasLength := w.frozen["Content-Length"]
	if w.body == nil && !hasLength && w.allowsBody() && (!w.isHead || len(w.buffer) > 0) {
		w.frozen.Set("Content-Length", strconv.Itoa(len(w.buffer)))
	}
	w.send(nil)
	w.isEnded = true
	w.body.finish()
}

// fail ends the response of a handler that panicked.
func (w *response) fail() {
	if w.body != nil {
		w.isEnded = true
		w.body.abort()
		return
	}
	w.header, w.status, w.buffer = http.Header{}, 0, nil
	http.Error(w, "Internal Server Error", http.StatusInternalServerError)
	w.finish()
}
