// Quotes shipping costs. The logic is in the package rates. The package bindings is generated.
package main

import _ "shipping-rates/bindings/wit_exports"

// The host calls the functions that the world exports; main never runs.
func main() {}
