//go:build !wasip1

package config

import "{{module}}/bookshop/internal/memory"

func lookup(key string) (value string, ok bool) {
	memory.With(func(state *memory.State) { value, ok = state.Config[key] })
	return value, ok
}
