// Written by `bookshop-host wit bindings go`. Do not edit.

// Package runtime gives the generated bindings their memory and their resource handles.
//
// The host calls cabi_realloc to place values in this component, and the component model forbids calls to imports during that call.
// Go's garbage collector reads the clock, which is an import. So the collector runs only while the service's own code runs.
package runtime

import (
	"runtime"
	"runtime/debug"
	"unsafe"
)

// Bytes received from the host after which a collection is forced.
const collectAfterBytes = 4 << 20

var (
	// Keeps the host's values alive until the bindings have Go pointers to them.
	received [][]uint64
	// Bytes received since the last forced collection.
	receivedBytes uintptr
	// False while the WASI adapter allocates its state, which happens before Go's heap exists.
	hasHeap bool
)

func init() {
	debug.SetGCPercent(-1)
	hasHeap = true
}

// Freeing lets the garbage collector run during an export, or suspends it during an import, until the returned function is called.
func Freeing(isOn bool) func() {
	if !isOn {
		return importing()
	}
	before := debug.SetGCPercent(100)
	collectIfDue()
	return func() { debug.SetGCPercent(before) }
}

// importing pins the goroutine. Go then neither collects nor switches goroutines, so concurrent goroutines can call imports.
func importing() func() {
	var held int
	end := func() {
		clear(received[held:])
		received = received[:held]
		procUnpin()
		collectIfDue()
	}
	procPin()
	held = len(received)
	return end
}

// collectIfDue makes up for the collections that the host's allocations could not start.
func collectIfDue() {
	if receivedBytes > collectAfterBytes {
		receivedBytes = 0
		runtime.GC()
	}
}

//go:linkname procPin runtime.procPin
func procPin() int

//go:linkname procUnpin runtime.procUnpin
func procUnpin()

// words returns at least size zeroed bytes. No type of the canonical ABI needs more alignment than a uint64.
func words(size uintptr) []uint64 {
	return make([]uint64, (size+7)/8)
}

// Allocate returns memory for a value that goes to the host. It stays valid until owner is unpinned.
func Allocate(owner *runtime.Pinner, size, _ uintptr) unsafe.Pointer {
	if size == 0 {
		return nil
	}
	first := &words(size)[0]
	owner.Pin(first)
	return unsafe.Pointer(first)
}

// Unpin lets the garbage collector free received values that nothing refers to.
func Unpin() {
	received = nil
}

//go:wasmimport wasi_snapshot_preview1 adapter_monotonic_clock_set_paused
func pauseClock(isPaused bool)

//go:linkname sbrk runtime.sbrk
func sbrk(bytes uintptr) unsafe.Pointer

//go:wasmexport cabi_realloc
func receive(old unsafe.Pointer, oldSize, _, size uintptr) unsafe.Pointer {
	if size == 0 {
		return nil
	}
	if !hasHeap {
		at := sbrk(size + 16)
		return unsafe.Add(at, -uintptr(at)&15)
	}
	// Growing the heap reads the clock too. A paused adapter returns without calling the host.
	pauseClock(true)
	room := words(size)
	received = append(received, room)
	pauseClock(false)
	receivedBytes += size
	at := unsafe.Pointer(&room[0])
	copy(unsafe.Slice((*byte)(at), size), unsafe.Slice((*byte)(old), oldSize))
	return at
}

// Handle owns the index of a resource in this component's table, until the resource is given away or dropped.
type Handle struct {
	// Zero is never a valid index, so it marks an empty Handle.
	index int32
}

// MakeHandle returns a Handle that owns index.
func MakeHandle(index int32) *Handle {
	handle := new(Handle)
	handle.Set(index)
	return handle
}

// Set makes an empty Handle own index.
func (h *Handle) Set(index int32) {
	if index == 0 || h.index != 0 {
		panic("a resource handle must be empty when it is set, and its index must not be zero")
	}
	h.index = index
}

// Use returns the index for a borrow. It panics if the Handle is empty.
func (h *Handle) Use() int32 {
	if h.index == 0 {
		panic("the resource was already dropped or given away")
	}
	return h.index
}

// Take empties the Handle and returns its index. It panics if the Handle is empty.
func (h *Handle) Take() int32 {
	h.Use()
	return h.TakeOrNil()
}

// TakeOrNil empties the Handle and returns its index, which is zero if it was already empty.
func (h *Handle) TakeOrNil() (index int32) {
	index, h.index = h.index, 0
	return
}
