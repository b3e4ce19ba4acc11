// A first net/http program, with a dependency and a store added.
package main

import (
	"fmt"
	"log"
	"net/http"

	"example.test/shout"
	"service.local/hello/bookshop/store"
)

func visit(w http.ResponseWriter, r *http.Request) {
	visits, err := store.Default.Increment("visits", 1)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintf(w, "%s is visitor %d", shout.Loudly(r.URL.Path[1:]), visits)
}

func main() {
	http.HandleFunc("/", visit)
	log.Fatal(http.ListenAndServe(":8080", nil))
}
