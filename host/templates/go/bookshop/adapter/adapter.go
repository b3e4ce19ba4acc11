//go:build wasip1

// Package adapter runs an unchanged net/http program as a wasi:http component.
//
// The first request starts the program's main function. The adapter takes the handler of the
// first http.Server that starts, and passes every request of this instance to it.
package adapter

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	_ "time/tzdata" // The host provides no time zone database.

	types "{{module}}/bookshop/generated/wasi_http_types"
)

// Main is the program's main function. The build sets it.
var Main func()

var (
	start   sync.Once
	server  *http.Server
	base    = context.Background()
	serving = make(chan struct{})
)

func init() {
	// The bindings turn the collector off for exports that receive memory. This export receives none.
	debug.SetGCPercent(100)
	onServe = takeServer
	onLookup = lookup
	// No signal ever arrives, and Go would wait for one in a busy loop.
	watchSignals = nil
	installTransport()
}

//go:wasmexport wasi:http/incoming-handler@0.2.12#handle
func handle(request, out int32) {
	start.Do(func() { go runMain() })
	run(func() {
		<-serving
		serve(types.IncomingRequestFromOwnHandle(request), types.ResponseOutparamFromOwnHandle(out))
	})
	for body := range openBodies {
		body.Close()
	}
}

func runMain() {
	Main()
	log.Fatal("main returned: it must keep serving, as with log.Fatal(http.ListenAndServe(address, handler))")
}

// takeServer replaces the accept loop of http.Server.Serve, so it never returns.
func takeServer(started *http.Server, listener net.Listener) {
	if server != nil {
		log.Printf("the server at %s gets no requests: only the first server that main starts does", listener.Addr())
		select {}
	}
	server = started
	if server.BaseContext != nil {
		base = server.BaseContext(listener)
	}
	base = context.WithValue(base, http.ServerContextKey, server)
	close(serving)
	select {}
}

// lookup lets a server listen on localhost. Go's network here is in memory, and has no resolver.
func lookup(_ context.Context, _ resolver, _, host string) ([]net.IPAddr, error) {
	if host == "localhost" {
		return []net.IPAddr{{IP: net.IPv4(127, 0, 0, 1)}}, nil
	}
	return nil, fmt.Errorf("lookup %s: %w", host, errNoSockets)
}
