// Package memory holds the state that replaces the host in a native program.
package memory

import (
	"maps"
	"slices"
	"strconv"
	"sync"
)

// Result is the outcome of an SQL statement.
type Result struct {
	Columns []string
	// Each value is nil, or a bool, int64, float64, string or []byte.
	Rows     [][]any
	Affected int64
	// The declared type of each column, such as DATETIME. Only SQLite has these and LastInsertID.
	Types        []string
	LastInsertID int64
}

// Handler answers an SQL statement.
type Handler = func(database, statement string, parameters []any) (Result, error)

// State is everything that the fakes remember.
type State struct {
	Config   map[string]string
	Stores   map[string]map[string][]byte
	Metrics  map[string]float64
	Postgres Handler
	SQLite   Handler
}

var (
	lock  sync.Mutex
	state State
)

// With calls use with exclusive access to the state.
func With(use func(*State)) {
	lock.Lock()
	defer lock.Unlock()
	if state.Config == nil {
		state = State{Config: map[string]string{}, Stores: map[string]map[string][]byte{}, Metrics: map[string]float64{}}
	}
	use(&state)
}

// Series returns the key of a metric in State.Metrics.
func Series(name string, labels map[string]string) string {
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		name += " " + label + "=" + strconv.Quote(labels[label])
	}
	return name
}
