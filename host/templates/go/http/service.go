package main

import (
	"fmt"
	"path"
)

// answer handles a request and returns the status and the response body.
// `go test` tests it without WebAssembly.
func answer(method, url string, body []byte) (int, string) {
	if method != "GET" {
		return 405, fmt.Sprintf("%s is not allowed\n", method)
	}
	name := path.Base(url)
	if name == "/" {
		name = "world"
	}
	return 200, fmt.Sprintf("Hello, %s!\n", name)
}
