//go:build wasip1

package metrics

import (
	"maps"
	"slices"
	"strings"

	host "{{module}}/bookshop/generated/bookshop_platform_telemetry"
	wit "{{module}}/bookshop/generated/wit/types"
)

func count(name string, by uint64, labels Labels)   { host.Count(valid(name), by, pairs(labels)) }
func add(name string, by int64, labels Labels)      { host.Add(valid(name), by, pairs(labels)) }
func set(name string, value float64, labels Labels) { host.Set(valid(name), value, pairs(labels)) }
func observe(name string, value float64, labels Labels) {
	host.Observe(valid(name), value, pairs(labels))
}

func pairs(labels Labels) (all []wit.Tuple2[string, string]) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, wit.Tuple2[string, string]{F0: valid(name), F1: valid(labels[name])})
	}
	return all
}

// valid prevents the trap that invalid UTF-8 would cause.
func valid(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
