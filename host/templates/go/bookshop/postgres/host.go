//go:build wasip1

package postgres

import (
	host "{{module}}/bookshop/generated/bookshop_platform_postgres"
	wit "{{module}}/bookshop/generated/wit/types"
	"{{module}}/bookshop/internal/memory"
)

func query(database, statement string, parameters []any) (memory.Result, error) {
	return toResult(host.Query(database, statement, toValues(parameters)))
}

type transaction struct{ handle *host.Transaction }

func begin(database string) (*transaction, error) {
	begun := host.TransactionBegin(database)
	if begun.IsErr() {
		return nil, errorOf(begun)
	}
	return &transaction{begun.Ok()}, nil
}

func (t *transaction) query(statement string, parameters []any) (memory.Result, error) {
	return toResult(t.handle.Query(statement, toValues(parameters)))
}

func (t *transaction) commit() error {
	defer t.handle.Drop()
	return errorOf(t.handle.Commit())
}

func (t *transaction) rollback() error {
	defer t.handle.Drop()
	return errorOf(t.handle.Rollback())
}

func toValues(parameters []any) []host.Value {
	values := make([]host.Value, len(parameters))
	for index, parameter := range parameters {
		switch value := parameter.(type) {
		case bool:
			values[index] = host.MakeValueBoolean(value)
		case int64:
			values[index] = host.MakeValueInteger(value)
		case float64:
			values[index] = host.MakeValueFloat(value)
		case string:
			values[index] = host.MakeValueText(value)
		case []byte:
			values[index] = host.MakeValueBytes(value)
		default:
			values[index] = host.MakeValueNull()
		}
	}
	return values
}

func fromValue(value host.Value) any {
	switch value.Tag() {
	case host.ValueBoolean:
		return value.Boolean()
	case host.ValueInteger:
		return value.Integer()
	case host.ValueFloat:
		return value.Float()
	case host.ValueText:
		return value.Text()
	case host.ValueBytes:
		if value.Bytes() == nil {
			return []byte{}
		}
		return value.Bytes()
	}
	return nil
}

func toResult(answer wit.Result[host.Outcome, host.Error]) (memory.Result, error) {
	if answer.IsErr() {
		return memory.Result{}, errorOf(answer)
	}
	outcome := answer.Ok()
	result := memory.Result{Columns: outcome.Columns, Affected: int64(outcome.Affected)}
	for _, values := range outcome.Rows {
		row := make([]any, len(values))
		for index, value := range values {
			row[index] = fromValue(value)
		}
		result.Rows = append(result.Rows, row)
	}
	return result, nil
}

func errorOf[T any](result wit.Result[T, host.Error]) error {
	if result.IsOk() {
		return nil
	}
	switch err := result.Err(); err.Tag() {
	case host.ErrorNotConfigured:
		return &Error{Message: err.NotConfigured()}
	case host.ErrorInvalid:
		return &Error{Message: err.Invalid()}
	case host.ErrorRefused:
		refusal := err.Refused()
		return &Error{Message: refusal.Message, Code: refusal.Code, Constraint: refusal.Constraint.SomeOr("")}
	case host.ErrorTooLarge:
		return &Error{Message: err.TooLarge(), MaybeExecuted: true}
	default:
		return &Error{Message: err.Unavailable().Message, MaybeExecuted: err.Unavailable().MaybeExecuted}
	}
}
