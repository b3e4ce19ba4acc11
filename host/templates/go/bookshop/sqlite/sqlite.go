// Package sqlite is a database/sql driver for the replicated databases in the service's `databases` table.
//
// Import it, and call sql.Open("bookshop", "default"). Placeholders are ? and ?1, or :name with sql.Named.
// Exec without arguments accepts several statements, and runs them atomically.
//
// A time.Time is stored as text in UTC. A column that is declared as DATE, DATETIME or TIMESTAMP scans into one.
//
// A transaction takes the write lock when it begins, so it never conflicts with another.
// With sql.TxOptions.ReadOnly, it reads a snapshot and takes no lock. Every isolation level is serializable.
package sqlite

import (
	"database/sql"
	"fmt"
)

func init() { sql.Register("bookshop", connector("")) }

// Open is like sql.Open("bookshop", name), but cannot fail.
func Open(name string) *sql.DB { return sql.OpenDB(connector(name)) }

// Common values of Error.Code. https://sqlite.org/rescode.html lists all.
const (
	Abort                = 4
	Busy                 = 5
	ConstraintCheck      = 275
	ConstraintForeignKey = 787
	ConstraintNotNull    = 1299
	ConstraintPrimaryKey = 1555
	ConstraintUnique     = 2067
)

// Error is a failure that SQLite or the host reported. Find it with errors.As.
type Error struct {
	Message string
	// SQLite's extended result code. Zero if the database is not configured or unreachable, or a limit was reached.
	Code int
	// The name of the code, such as SQLITE_CONSTRAINT_UNIQUE.
	Name string
	// Whether the transaction had no effect, and may succeed if it runs again.
	CanRetry bool
	// Whether the statement or the commit may have taken effect.
	MaybeExecuted bool
}

func (e *Error) Error() string {
	if e.Name == "" {
		return "sqlite: " + e.Message
	}
	return fmt.Sprintf("sqlite: %s (%s)", e.Message, e.Name)
}
