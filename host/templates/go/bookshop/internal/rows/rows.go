// Package rows presents the complete result of a statement to database/sql.
package rows

import (
	"database/sql/driver"
	"io"
	"strings"

	"{{module}}/bookshop/internal/memory"
)

// New returns the rows of result.
func New(result memory.Result) driver.Rows { return &rows{result} }

type rows struct{ rest memory.Result }

func (r *rows) Columns() []string { return r.rest.Columns }
func (r *rows) Close() error      { return nil }

func (r *rows) ColumnTypeDatabaseTypeName(index int) string {
	if index < len(r.rest.Types) {
		return strings.ToUpper(r.rest.Types[index])
	}
	return ""
}

func (r *rows) Next(into []driver.Value) error {
	if len(r.rest.Rows) == 0 {
		return io.EOF
	}
	for index, value := range r.rest.Rows[0] {
		into[index] = value
	}
	r.rest.Rows = r.rest.Rows[1:]
	return nil
}
