//go:build wasip1

// Exports the functions of wit/world.wit to other services. Strings are passed in both directions
// as a pointer and a length. For interfaces that define types, generate this code with
// `bookshop-host wit bindings go`.

package main

import "unsafe"

// The result, which the host reads after a call.
var answer struct {
	text string
	at   [2]uint32
}

//go:wasmexport {{id}}#greet
func componentGreet(at, bytes uint32) unsafe.Pointer {
	defer freeing()()
	answer.text = greet(string(take(at, bytes)))
	answer.at = [2]uint32{uint32(uintptr(unsafe.Pointer(unsafe.StringData(answer.text)))), uint32(len(answer.text))}
	return unsafe.Pointer(&answer.at)
}

// The host calls the functions above; main never runs.
func main() {}
