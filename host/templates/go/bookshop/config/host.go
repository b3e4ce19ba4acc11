//go:build wasip1

package config

import (
	"unicode/utf8"

	host "{{module}}/bookshop/generated/wasi_config_store"
)

func lookup(key string) (string, bool) {
	if !utf8.ValidString(key) {
		return "", false
	}
	// The host reads all values when it loads the service, so this call cannot fail.
	value := host.Get(key).Ok()
	return value.SomeOr(""), value.IsSome()
}
