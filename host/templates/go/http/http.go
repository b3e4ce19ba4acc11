//go:build wasip1

// Passes each HTTP request to answer and sends the response. This file implements the canonical ABI
// of wasi:http. You do not need to change it.

package main

import (
	"strings"
	"structs"
	"unsafe"
)

// The maximum size of one write to a stream.
const pieceBytes = 4096

var methods = []string{"GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"}

// The memory layout of a result, option or variant: the case and its payload.
type returned struct {
	_     structs.HostLayout
	is    uint32
	first uint32
	count uint32
	room  [7]uint64
}

//go:wasmimport wasi:http/types@0.2.12 [method]incoming-request.method
func requestMethod(request int32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [method]incoming-request.path-with-query
func requestPath(request int32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [method]incoming-request.consume
func requestConsume(request int32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [resource-drop]incoming-request
func requestDrop(request int32)

//go:wasmimport wasi:http/types@0.2.12 [method]incoming-body.stream
func incomingStream(body int32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [resource-drop]incoming-body
func incomingDrop(body int32)

//go:wasmimport wasi:http/types@0.2.12 [constructor]fields
func fieldsNew() int32

//go:wasmimport wasi:http/types@0.2.12 [method]fields.append
func fieldsAppend(fields int32, name unsafe.Pointer, nameBytes uint32, value unsafe.Pointer, valueBytes uint32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [constructor]outgoing-response
func responseNew(fields int32) int32

//go:wasmimport wasi:http/types@0.2.12 [method]outgoing-response.set-status-code
func responseStatus(response, status int32) int32

//go:wasmimport wasi:http/types@0.2.12 [method]outgoing-response.body
func responseBody(response int32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [static]response-outparam.set
func responseSet(out, is, response, _ int32, _ int64, _, _, _, _ int32)

//go:wasmimport wasi:http/types@0.2.12 [method]outgoing-body.write
func outgoingStream(body int32, to *returned)

//go:wasmimport wasi:http/types@0.2.12 [static]outgoing-body.finish
func outgoingFinish(body, is, trailers int32, to *returned)

//go:wasmimport wasi:io/streams@0.2.12 [method]input-stream.blocking-read
func streamRead(stream int32, bytes int64, to *returned)

//go:wasmimport wasi:io/streams@0.2.12 [resource-drop]input-stream
func inputDrop(stream int32)

//go:wasmimport wasi:io/streams@0.2.12 [method]output-stream.blocking-write-and-flush
func streamWrite(stream int32, from unsafe.Pointer, bytes uint32, to *returned)

//go:wasmimport wasi:io/streams@0.2.12 [resource-drop]output-stream
func outputDrop(stream int32)

// The bytes that the host returned.
func (it *returned) bytes() []byte {
	return take(it.first, it.count)
}

func readBody(request int32) []byte {
	var body, stream, piece returned
	var all []byte
	requestConsume(request, &body)
	incomingStream(int32(body.first), &stream)
	for {
		streamRead(int32(stream.first), pieceBytes, &piece)
		if piece.is&0xff != 0 {
			break
		}
		all = append(all, piece.bytes()...)
	}
	inputDrop(int32(stream.first))
	incomingDrop(int32(body.first))
	return all
}

//go:wasmexport wasi:http/incoming-handler@0.2.12#handle
func handle(request, out int32) {
	var is, path, body, stream, done returned
	requestMethod(request, &is)
	method := ""
	if number := int(is.is & 0xff); number < len(methods) {
		method = methods[number]
	} else {
		method = string(is.bytes())
	}
	url := "/"
	if requestPath(request, &path); path.is&0xff != 0 {
		url = string(path.bytes())
	}
	sent := readBody(request)
	requestDrop(request)

	stop := freeing()
	status, text := answer(method, url, sent)
	stop()

	fields := fieldsNew()
	name, kind := "content-type", "text/plain; charset=utf-8"
	fieldsAppend(fields, unsafe.Pointer(unsafe.StringData(name)), uint32(len(name)), unsafe.Pointer(unsafe.StringData(kind)), uint32(len(kind)), &done)
	response := responseNew(fields)
	responseStatus(response, int32(status))
	responseBody(response, &body)
	responseSet(out, 0, int32(response), 0, 0, 0, 0, 0, 0)
	outgoingStream(int32(body.first), &stream)
	for reader := strings.NewReader(text); reader.Len() > 0; {
		piece := make([]byte, min(reader.Len(), pieceBytes))
		reader.Read(piece)
		streamWrite(int32(stream.first), unsafe.Pointer(&piece[0]), uint32(len(piece)), &done)
		if done.is&0xff != 0 {
			break
		}
	}
	outputDrop(int32(stream.first))
	outgoingFinish(int32(body.first), 0, 0, &done)
}

// The host calls handle; main never runs.
func main() {}
