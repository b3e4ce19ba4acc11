//go:build !wasip1

package metrics

import "{{module}}/bookshop/internal/memory"

func count(name string, by uint64, labels Labels) { observe(name, float64(by), labels) }
func add(name string, by int64, labels Labels)    { observe(name, float64(by), labels) }

func set(name string, value float64, labels Labels) {
	memory.With(func(state *memory.State) { state.Metrics[memory.Series(name, labels)] = value })
}

func observe(name string, value float64, labels Labels) {
	memory.With(func(state *memory.State) { state.Metrics[memory.Series(name, labels)] += value })
}
