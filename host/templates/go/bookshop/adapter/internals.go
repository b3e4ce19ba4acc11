//go:build wasip1

// Everything that the adapter uses of Go's internals. The `toolchain` line in go.mod pins them.

package adapter

import (
	"context"
	"net"
	"net/http"
	_ "os/signal" // Initialises watchSignals before the adapter clears it.
	_ "unsafe"    // For go:linkname.
)

// onServe runs at the start of http.Server.Serve.
//
//go:linkname onServe net/http.testHookServerServe
var onServe func(*http.Server, net.Listener)

type resolver = func(ctx context.Context, network, host string) ([]net.IPAddr, error)

// onLookup wraps each resolution of a host name.
//
//go:linkname onLookup net.testHookLookupIP
var onLookup func(ctx context.Context, resolve resolver, network, host string) ([]net.IPAddr, error)

// watchSignals is the goroutine that signal.Notify starts.
//
//go:linkname watchSignals os/signal.watchSignalLoop
var watchSignals func()

// collectorPhase is zero unless a garbage collection is in progress.
//
//go:linkname collectorPhase runtime.gcphase
var collectorPhase uint32

// nextTimer returns when the earliest timer fires, on the clock of nanotime, or math.MaxInt64.
//
//go:linkname nextTimer runtime.timeSleepUntil
func nextTimer() int64

//go:linkname nanotime runtime.nanotime
func nanotime() int64
