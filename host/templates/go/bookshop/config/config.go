// Package config reads the values and secrets in the service's `config` table.
package config

// Lookup returns the value of key, and whether the service has one.
func Lookup(key string) (string, bool) { return lookup(key) }

// Get returns the value of key, or fallback if the service has none.
func Get(key, fallback string) string {
	if value, ok := Lookup(key); ok {
		return value
	}
	return fallback
}
