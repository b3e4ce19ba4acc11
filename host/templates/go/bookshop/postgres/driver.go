package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"{{module}}/bookshop/internal/memory"
	"{{module}}/bookshop/internal/rows"
)

type connector string

func (c connector) Connect(context.Context) (driver.Conn, error) { return c.Open(string(c)) }
func (c connector) Driver() driver.Driver                        { return c }
func (connector) Open(name string) (driver.Conn, error)          { return &connection{database: name}, nil }

// connection holds nothing of the host except an open transaction.
type connection struct {
	database    string
	transaction *transaction
}

func (c *connection) Prepare(text string) (driver.Stmt, error) { return statement{c, text}, nil }

func (c *connection) Close() error {
	if c.transaction != nil {
		return c.Rollback()
	}
	return nil
}

func (c *connection) Begin() (driver.Tx, error) {
	return c.BeginTx(context.Background(), driver.TxOptions{})
}

func (c *connection) BeginTx(_ context.Context, options driver.TxOptions) (_ driver.Tx, err error) {
	if c.transaction, err = begin(c.database); err != nil {
		return nil, err
	}
	if level := sql.IsolationLevel(options.Isolation); level != sql.LevelDefault {
		_, err = c.run("SET TRANSACTION ISOLATION LEVEL "+level.String(), nil)
	}
	if err == nil && options.ReadOnly {
		_, err = c.run("SET TRANSACTION READ ONLY", nil)
	}
	if err != nil {
		c.Rollback()
		return nil, err
	}
	return c, nil
}

func (c *connection) Commit() error {
	defer func() { c.transaction = nil }()
	return c.transaction.commit()
}

func (c *connection) Rollback() error {
	defer func() { c.transaction = nil }()
	return c.transaction.rollback()
}

func (c *connection) run(text string, arguments []driver.Value) (memory.Result, error) {
	if !utf8.ValidString(text) {
		return memory.Result{}, errors.New("postgres: the statement is not valid UTF-8")
	}
	parameters := make([]any, len(arguments))
	for index, argument := range arguments {
		parameters[index] = argument
		switch value := argument.(type) {
		case time.Time:
			parameters[index] = value.Format(time.RFC3339Nano)
		case []byte:
			if value == nil {
				parameters[index] = nil
			}
		case string:
			if !utf8.ValidString(value) {
				return memory.Result{}, fmt.Errorf("postgres: $%d is not valid UTF-8: pass binary data as []byte", index+1)
			}
		}
	}
	if c.transaction != nil {
		return c.transaction.query(text, parameters)
	}
	return query(c.database, text, parameters)
}

type statement struct {
	connection *connection
	text       string
}

func (statement) Close() error  { return nil }
func (statement) NumInput() int { return -1 }

func (s statement) Exec(arguments []driver.Value) (driver.Result, error) {
	result, err := s.connection.run(s.text, arguments)
	return driver.RowsAffected(result.Affected), err
}

func (s statement) Query(arguments []driver.Value) (driver.Rows, error) {
	result, err := s.connection.run(s.text, arguments)
	return rows.New(result), err
}
