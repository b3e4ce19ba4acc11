package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"unicode/utf8"

	"{{module}}/bookshop/internal/memory"
	"{{module}}/bookshop/internal/rows"
)

type connector string

func (c connector) Connect(context.Context) (driver.Conn, error) { return c.Open(string(c)) }
func (c connector) Driver() driver.Driver                        { return c }

func (connector) Open(name string) (driver.Conn, error) {
	if !utf8.ValidString(name) {
		return nil, errors.New("sqlite: the database's name is not valid UTF-8")
	}
	return &connection{session{database: name}}, nil
}

// connection holds nothing of the host except an open transaction.
type connection struct{ session session }

func (c *connection) Prepare(text string) (driver.Stmt, error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("sqlite: the statement is not valid UTF-8")
	}
	return statement{&c.session, text}, nil
}

func (c *connection) Ping(context.Context) error {
	_, err := c.session.query("SELECT 1", arguments{})
	return err
}

func (c *connection) Begin() (driver.Tx, error) {
	return c.BeginTx(context.Background(), driver.TxOptions{})
}

func (c *connection) BeginTx(_ context.Context, options driver.TxOptions) (driver.Tx, error) {
	if c.session.inTransaction() {
		return nil, errors.New("sqlite: the connection already has a transaction: use SAVEPOINT to nest one")
	}
	if err := c.session.begin(options.ReadOnly); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *connection) Commit() error { return c.session.commit() }
func (c *connection) Close() error  { return c.Rollback() }

func (c *connection) Rollback() error {
	if !c.session.inTransaction() {
		return nil
	}
	return c.session.rollback()
}

type statement struct {
	session *session
	text    string
}

func (statement) Close() error  { return nil }
func (statement) NumInput() int { return -1 }

// database/sql calls only the variants with a context.
func (statement) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }
func (statement) Query([]driver.Value) (driver.Rows, error)  { return nil, errors.ErrUnsupported }

func (s statement) ExecContext(ctx context.Context, values []driver.NamedValue) (driver.Result, error) {
	if len(values) == 0 && isScript(s.text) && ctx.Err() == nil {
		affected, err := s.session.script(s.text)
		return driver.RowsAffected(affected), err
	}
	result, err := s.run(ctx, values)
	return changes(result), err
}

func (s statement) QueryContext(ctx context.Context, values []driver.NamedValue) (driver.Rows, error) {
	result, err := s.run(ctx, values)
	return rows.New(withTimes(result)), err
}

func (s statement) run(ctx context.Context, values []driver.NamedValue) (memory.Result, error) {
	converted, err := toArguments(values)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return memory.Result{}, err
	}
	return s.session.query(s.text, converted)
}

type changes memory.Result

func (c changes) LastInsertId() (int64, error) { return c.LastInsertID, nil }
func (c changes) RowsAffected() (int64, error) { return c.Affected, nil }
