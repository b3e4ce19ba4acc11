//go:build wasip1

// Where the host puts what it hands over, and when Go frees memory. There is no need to change it.

package main

import (
	"runtime"
	"runtime/debug"
	"unsafe"
)

// What the host has handed over, until it is taken.
var handed = map[uint32][]uint64{}

// Bytes that it has handed over since Go freed memory because of them.
var reserved uint32

// Whether Go runs. The host asks for some memory before that.
var isReady bool

// Go asks for the time when it gets memory, and more so when it frees some. Nobody may ask for anything while the host hands something over, so none is freed
// then, and the time stands still.
func init() {
	isReady = true
	debug.SetGCPercent(-1)
}

// freeing has Go free memory until the function that it returns is called.
func freeing() func() {
	debug.SetGCPercent(100)
	if reserved > 4<<20 {
		reserved = 0
		runtime.GC()
	}
	return func() { debug.SetGCPercent(-1) }
}

//go:wasmimport wasi_snapshot_preview1 adapter_monotonic_clock_set_paused
func pauseClock(isPaused bool)

//go:linkname sbrk runtime.sbrk
func sbrk(bytes uintptr) unsafe.Pointer

//go:wasmexport cabi_realloc
func reserve(_ unsafe.Pointer, _, _, bytes uint32) unsafe.Pointer {
	if !isReady {
		at := sbrk(uintptr(bytes) + 16)
		return unsafe.Add(at, -uintptr(at)&15)
	}
	reserved += bytes
	pauseClock(true)
	defer pauseClock(false)
	room := make([]uint64, bytes/8+1)
	at := unsafe.Pointer(&room[0])
	handed[uint32(uintptr(at))] = room
	return at
}

// take returns what the host has handed over.
func take(at, bytes uint32) []byte {
	room := handed[at]
	delete(handed, at)
	if bytes == 0 {
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(&room[0])), bytes)
}
