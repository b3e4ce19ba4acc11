package main

// greet is the service's logic. `go test` tests it without WebAssembly.
func greet(name string) string {
	return "Hello, " + name + "!"
}
