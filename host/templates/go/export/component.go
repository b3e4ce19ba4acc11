//go:build wasip1

// The functions of wit/world.wit: other services call them. A text is its address and its length, here and there;
// `bookshop-host wit bindings go` writes such code for interfaces with types of their own.

package main

import "unsafe"

// The answer that the host reads after a call.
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
