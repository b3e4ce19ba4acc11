//go:build !wasip1

package postgres

import "{{module}}/bookshop/internal/memory"

func query(database, statement string, parameters []any) (memory.Result, error) {
	var handler func(string, string, []any) (memory.Result, error)
	memory.With(func(state *memory.State) { handler = state.Postgres })
	if handler == nil {
		return memory.Result{}, &Error{Message: "there is no database outside WebAssembly: answer statements with fake.Postgres"}
	}
	return handler(database, statement, parameters)
}

type transaction struct{ database string }

func begin(database string) (*transaction, error) {
	if _, err := query(database, "BEGIN", nil); err != nil {
		return nil, err
	}
	return &transaction{database}, nil
}

func (t *transaction) query(statement string, parameters []any) (memory.Result, error) {
	return query(t.database, statement, parameters)
}

func (t *transaction) commit() error {
	_, err := t.query("COMMIT", nil)
	return err
}

func (t *transaction) rollback() error {
	_, err := t.query("ROLLBACK", nil)
	return err
}
