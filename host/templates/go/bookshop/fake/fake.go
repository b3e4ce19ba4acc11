// Package fake controls the in-memory host that the library uses outside WebAssembly.
//
// The state belongs to the process, so tests that use it must not run in parallel.
package fake

import "{{module}}/bookshop/internal/memory"

// Result is the outcome of an SQL statement.
type Result = memory.Result

// Reset empties the config, the stores and the metrics, and removes the SQL handlers.
func Reset() {
	memory.With(func(state *memory.State) { *state = memory.State{} })
}

// Config sets a config value.
func Config(key, value string) {
	memory.With(func(state *memory.State) { state.Config[key] = value })
}

// Postgres makes handler answer every statement, including BEGIN, COMMIT and ROLLBACK.
func Postgres(handler func(database, statement string, parameters []any) (Result, error)) {
	memory.With(func(state *memory.State) { state.Postgres = handler })
}

// SQLite is like Postgres, for the package sqlite. A named parameter arrives as a sql.NamedArg.
func SQLite(handler func(database, statement string, parameters []any) (Result, error)) {
	memory.With(func(state *memory.State) { state.SQLite = handler })
}

// Metric returns the value of a counter or a gauge, or the sum of a histogram.
func Metric(name string, labels map[string]string) (value float64) {
	memory.With(func(state *memory.State) { value = state.Metrics[memory.Series(name, labels)] })
	return value
}
