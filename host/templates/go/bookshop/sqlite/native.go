//go:build !wasip1

package sqlite

import (
	"database/sql"

	"{{module}}/bookshop/internal/memory"
)

// session passes statements to the handler of fake.SQLite.
type session struct {
	database string
	isOpen   bool
}

func (s *session) inTransaction() bool { return s.isOpen }

func (s *session) query(text string, arguments arguments) (memory.Result, error) {
	var handler memory.Handler
	memory.With(func(state *memory.State) { handler = state.SQLite })
	if handler == nil {
		return memory.Result{}, &Error{Message: "there is no database outside WebAssembly: answer statements with fake.SQLite"}
	}
	for index, name := range arguments.names {
		arguments.values[index] = sql.Named(name, arguments.values[index])
	}
	return handler(s.database, text, arguments.values)
}

func (s *session) script(text string) (int64, error) {
	result, err := s.query(text, arguments{})
	return result.Affected, err
}

func (s *session) begin(bool) error {
	_, err := s.script("BEGIN")
	s.isOpen = err == nil
	return err
}

func (s *session) commit() error   { return s.end("COMMIT") }
func (s *session) rollback() error { return s.end("ROLLBACK") }

func (s *session) end(statement string) error {
	s.isOpen = false
	_, err := s.script(statement)
	return err
}
