//go:build wasip1

// Bodies and headers, for both the server and the client.

package adapter

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"unicode/utf8"

	types "{{module}}/bookshop/generated/wasi_http_types"
	streams "{{module}}/bookshop/generated/wasi_io_streams"
	wit "{{module}}/bookshop/generated/wit/types"
)

// The most that one read takes from the host.
const readBytesMax = 64 << 10

// Bodies that are closed when the request ends, in case the program forgets.
var openBodies = map[*reader]bool{}

// reader is an incoming body.
type reader struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	// Held during Read, so that Close drops the stream only after its pollable.
	lock   sync.Mutex
	stream *streams.InputStream
	// Received but not yet read. Small reads would otherwise each call the host.
	rest    []byte
	err     error
	release func()
}

// newReader takes ownership of body. Close calls release after it has dropped the body.
func newReader(ctx context.Context, body *types.IncomingBody, release func()) *reader {
	r := &reader{stream: body.Stream().Ok()}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	r.release = sync.OnceFunc(func() {
		r.stream.Drop()
		body.Drop()
		release()
	})
	openBodies[r] = true
	return r
}

func (r *reader) Read(into []byte) (int, error) {
	r.lock.Lock()
	defer r.lock.Unlock()
	for len(r.rest) == 0 && len(into) > 0 {
		if r.err == nil {
			r.err = context.Cause(r.ctx)
		}
		if r.err != nil {
			return 0, r.err
		}
		if read := r.stream.Read(readBytesMax); read.IsErr() {
			r.err = streamError(read.Err(), io.EOF, io.ErrUnexpectedEOF)
		} else if r.rest = read.Ok(); len(r.rest) == 0 {
			r.err = await(r.ctx, r.stream.Subscribe())
		}
	}
	count := copy(into, r.rest)
	r.rest = r.rest[count:]
	return count, nil
}

func (r *reader) Close() error {
	r.cancel(http.ErrBodyReadAfterClose)
	r.lock.Lock()
	defer r.lock.Unlock()
	r.rest, r.err = nil, http.ErrBodyReadAfterClose
	delete(openBodies, r)
	r.release()
	return nil
}

// writer is an outgoing body. Its owner must call finish or abort.
type writer struct {
	ctx    context.Context
	body   *types.OutgoingBody
	stream *streams.OutputStream
	err    error
}

func newWriter(ctx context.Context, body *types.OutgoingBody) *writer {
	return &writer{ctx: ctx, body: body, stream: body.Write().Ok()}
}

// room waits until the host accepts data, and returns how much. It returns 0 after an error.
func (w *writer) room() int {
	for w.err == nil {
		if permit := w.stream.CheckWrite(); permit.IsErr() {
			w.fail(permit.Err())
		} else if permit.Ok() > 0 {
			return int(min(permit.Ok(), 1<<20))
		} else {
			w.err = await(w.ctx, w.stream.Subscribe())
		}
	}
	return 0
}

func (w *writer) fail(err streams.StreamError) {
	w.err = streamError(err, io.ErrClosedPipe, io.ErrClosedPipe)
}

func (w *writer) Write(data []byte) (written int, _ error) {
	for written < len(data) && w.err == nil {
		if count := min(w.room(), len(data)-written); count == 0 {
			break
		} else if result := w.stream.Write(data[written : written+count]); result.IsErr() {
			w.fail(result.Err())
		} else {
			written += count
		}
	}
	return written, w.err
}

func (w *writer) flush() error {
	if w.err == nil {
		if result := w.stream.Flush(); result.IsErr() {
			w.fail(result.Err())
		}
	}
	w.room()
	return w.err
}

func (w *writer) finish() error {
	w.stream.Drop()
	if result := types.OutgoingBodyFinish(w.body, wit.None[*types.Fields]()); result.IsErr() {
		return httpError{result.Err()}
	}
	return nil
}

// abort makes the receiver see that the body is incomplete.
func (w *writer) abort() {
	w.stream.Drop()
	w.body.Drop()
}

func streamError(err streams.StreamError, closed, failed error) error {
	if err.Tag() == streams.StreamErrorClosed {
		return closed
	}
	cause := err.LastOperationFailed()
	defer cause.Drop()
	return fmt.Errorf("%w: %s", failed, cause.ToDebugString())
}

// toFields leaves out invalid headers and those that the host manages, such as Connection.
func toFields(header http.Header) *types.Fields {
	fields := types.MakeFields()
	for name, values := range header {
		for _, value := range values {
			if utf8.ValidString(name) {
				fields.Append(name, []byte(value))
			}
		}
	}
	return fields
}

func fromFields(fields *types.Fields) http.Header {
	defer fields.Drop()
	header := http.Header{}
	for _, entry := range fields.Entries() {
		header.Add(entry.F0, string(entry.F1))
	}
	return header
}

// contentLength returns -1 if the length is unknown.
func contentLength(header http.Header) int64 {
	length, err := strconv.ParseInt(header.Get("Content-Length"), 10, 64)
	if err != nil {
		return -1
	}
	return length
}
