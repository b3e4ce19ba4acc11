// Package metrics records metrics, which the host serves as bookshop_guest_NAME.
//
// Nothing here fails: the host drops invalid data and logs the reason once.
package metrics

// Labels distinguish the series of a metric. Use a few values that are known in advance.
type Labels = map[string]string

// Count increments a counter.
func Count(name string, by uint64, labels Labels) { count(name, by, labels) }

// Add adds to a gauge.
func Add(name string, by int64, labels Labels) { add(name, by, labels) }

// Set sets a gauge.
func Set(name string, value float64, labels Labels) { set(name, value, labels) }

// Observe records a value in a histogram.
func Observe(name string, value float64, labels Labels) { observe(name, value, labels) }
