// An ordinary net/http server. `go run .` runs it natively, and `go test` tests it.
package main

import (
	"fmt"
	"log"
	"net/http"
	"path"
)

func main() {
	// In a cluster, requests arrive at the host's `http` address instead of this one.
	log.Fatal(http.ListenAndServe("localhost:3000", routes()))
}

func routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", greet)
	return mux
}

func greet(w http.ResponseWriter, r *http.Request) {
	name := path.Base(r.URL.Path)
	if name == "/" {
		name = "world"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintf(w, "Hello, %s!\n", name)
}
