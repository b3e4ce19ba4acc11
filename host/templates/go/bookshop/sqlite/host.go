//go:build wasip1

package sqlite

import (
	host "{{module}}/bookshop/generated/bookshop_platform_sql"
	wit "{{module}}/bookshop/generated/wit/types"
	"{{module}}/bookshop/internal/memory"
)

// session runs statements on a database, or in its open transaction.
type session struct {
	database    string
	transaction *host.Transaction
}

func (s *session) inTransaction() bool { return s.transaction != nil }

func (s *session) query(text string, arguments arguments) (memory.Result, error) {
	statement := host.Statement{Text: text, Names: arguments.names}
	for _, value := range arguments.values {
		statement.Parameters = append(statement.Parameters, toValue(value))
	}
	if s.inTransaction() {
		return toResult(s.transaction.Query(statement))
	}
	return toResult(host.Query(s.database, statement))
}

func (s *session) script(text string) (int64, error) {
	var answer wit.Result[uint64, host.Error]
	if s.inTransaction() {
		answer = s.transaction.Script(text)
	} else {
		answer = host.Script(s.database, text)
	}
	affected, err := unwrap(answer)
	return int64(affected), err
}

func (s *session) begin(isReadOnly bool) (err error) {
	mode := host.ModeImmediate
	if isReadOnly {
		mode = host.ModeReadOnly
	}
	s.transaction, err = unwrap(host.TransactionBegin(s.database, mode))
	return err
}

func (s *session) commit() error {
	defer s.release()
	_, err := unwrap(s.transaction.Commit())
	return err
}

func (s *session) rollback() error {
	defer s.release()
	s.transaction.Rollback()
	return nil
}

func (s *session) release() {
	s.transaction.Drop()
	s.transaction = nil
}

func toValue(value any) host.Value {
	switch typed := value.(type) {
	case int64:
		return host.MakeValueInteger(typed)
	case float64:
		return host.MakeValueReal(typed)
	case string:
		return host.MakeValueText(typed)
	case []byte:
		return host.MakeValueBlob(typed)
	}
	return host.MakeValueNull()
}

func fromValue(value host.Value) any {
	switch value.Tag() {
	case host.ValueInteger:
		return value.Integer()
	case host.ValueReal:
		return value.Real()
	case host.ValueText:
		return value.Text()
	case host.ValueBlob:
		// An empty blob must not become nil, which means NULL.
		return append([]byte{}, value.Blob()...)
	}
	return nil
}

func toResult(answer wit.Result[host.Outcome, host.Error]) (memory.Result, error) {
	outcome, err := unwrap(answer)
	result := memory.Result{Affected: int64(outcome.Affected), LastInsertID: outcome.LastInsertId}
	for _, column := range outcome.Columns {
		result.Columns = append(result.Columns, column.Name)
		result.Types = append(result.Types, column.DeclaredType)
	}
	for _, values := range outcome.Rows {
		var row []any
		for _, value := range values {
			row = append(row, fromValue(value))
		}
		result.Rows = append(result.Rows, row)
	}
	return result, err
}

func unwrap[T any](result wit.Result[T, host.Error]) (none T, _ error) {
	if result.IsOk() {
		return result.Ok(), nil
	}
	switch err := result.Err(); err.Tag() {
	case host.ErrorNotConfigured:
		return none, &Error{Message: err.NotConfigured()}
	case host.ErrorRefused:
		return none, &Error{Message: err.Refused().Message, Code: int(err.Refused().Code), Name: err.Refused().Name}
	case host.ErrorBusy:
		return none, &Error{Message: err.Busy(), Code: Busy, Name: "SQLITE_BUSY", CanRetry: true}
	case host.ErrorAborted:
		return none, &Error{Message: err.Aborted(), Code: Abort, Name: "SQLITE_ABORT", CanRetry: true}
	case host.ErrorLimitExceeded:
		return none, &Error{Message: err.LimitExceeded()}
	default:
		outage := err.Unavailable()
		return none, &Error{Message: outage.Message, CanRetry: !outage.MaybeExecuted, MaybeExecuted: outage.MaybeExecuted}
	}
}
