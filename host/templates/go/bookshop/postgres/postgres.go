// Package postgres is a database/sql driver for the databases in the service's `postgres` table.
//
// Columns are booleans, integers, floats, bytes or text. Scan a date or a timestamp into a Time.
package postgres

import (
	"database/sql"
	"fmt"
	"time"
)

// Open returns the database with the given name in `postgres`. The host holds the connections.
func Open(name string) *sql.DB { return sql.OpenDB(connector(name)) }

// Error is a failure that the server or the host reported. Find it with errors.As.
type Error struct {
	Message string
	// The SQLSTATE, such as 23505 for a unique violation. Empty unless the server refused the statement.
	Code string
	// The violated constraint, if any.
	Constraint string
	// Whether the statement may have had effects. If not, a retry is safe.
	MaybeExecuted bool
}

func (e *Error) Error() string {
	if e.Code == "" {
		return "postgres: " + e.Message
	}
	return fmt.Sprintf("postgres: %s (SQLSTATE %s)", e.Message, e.Code)
}

// Time scans a date, timestamp or timestamptz column, which the host returns as text.
type Time struct{ time.Time }

// Scan implements sql.Scanner.
func (t *Time) Scan(value any) error {
	text, _ := value.(string)
	for _, layout := range []string{time.DateTime + "Z07", time.RFC3339, time.DateTime, "2006-01-02T15:04:05", time.DateOnly} {
		if parsed, err := time.Parse(layout, text); err == nil {
			t.Time = parsed.UTC()
			return nil
		}
	}
	return fmt.Errorf("postgres: %v is not a date or a timestamp", value)
}
