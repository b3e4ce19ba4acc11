// Says what it costs to send books. What decides is in the package rates; bindings is generated.
package main

import _ "shipping-rates/bindings/wit_exports"

// The host calls the functions that the world exports; main never runs.
func main() {}
