//go:build wasip1

// Allocates memory for values from the host and controls garbage collection. You do not need to
// change this file.

package main

import (
	"runtime"
	"runtime/debug"
	"unsafe"
)

// Buffers allocated for the host, held until take claims them.
var handed = map[uint32][]uint64{}

// Bytes allocated for the host since the last forced collection.
var reserved uint32

// Whether the Go runtime has started. The host allocates some memory before that.
var isReady bool

// Go reads the clock when it allocates, and more often when it collects garbage. A component must
// not call imports while the host is passing values in, so the collector is off and the clock is
// paused during that time.
func init() {
	isReady = true
	debug.SetGCPercent(-1)
}

// freeing enables garbage collection until the returned function is called.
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

// take claims a buffer that the host has filled.
func take(at, bytes uint32) []byte {
	room := handed[at]
	delete(handed, at)
	if bytes == 0 {
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(&room[0])), bytes)
}
