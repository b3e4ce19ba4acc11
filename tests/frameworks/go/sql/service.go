package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"time"

	"service.local/hello/bookshop/sqlite"
)

const add = "INSERT INTO books (title) VALUES (?)"

var db = must(sql.Open("bookshop", "default"))

// Each check starts with an empty table, and returns what it saw.
var checks = map[string]func() []any{"values": values, "errors": failures, "transactions": transactions, "scripts": scripts}

func main() {
	http.HandleFunc("/{check}", func(w http.ResponseWriter, r *http.Request) {
		must(db.Exec("DELETE FROM books"))
		fmt.Fprintln(w, checks[r.PathValue("check")]()...)
	})
	log.Fatal(http.ListenAndServe("localhost:3000", nil))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func titles() (all string) {
	must(0, db.QueryRow("SELECT json_group_array(title ORDER BY title) FROM books").Scan(&all))
	return all
}

func code(err error) string {
	if failure, ok := errors.AsType[*sqlite.Error](err); ok {
		return fmt.Sprint(failure.Name, "/", failure.Code)
	}
	return fmt.Sprint(err)
}

func values() []any {
	noon := time.Date(2020, 1, 2, 14, 0, 0, 5, time.FixedZone("", 2*3600))
	insert := must(db.Prepare("INSERT INTO books (id, title, price, is_sold, cover, added) VALUES (7, ?, ?, ?, ?, ?)"))
	defer insert.Close()
	id := must(must(insert.Exec("Õ", 9.5, true, []byte{}, noon)).LastInsertId())
	var (
		title, stored string
		price         float64
		isSold        bool
		cover         []byte
		added         time.Time
		owner         sql.NullInt64
	)
	query := "SELECT title, price, is_sold, cover, added, added || '', owner_id FROM books WHERE id = :id AND price > @least"
	rows := must(db.Query(query, sql.Named("least", 1), sql.Named("id", id)))
	defer rows.Close()
	declared := must(rows.ColumnTypes())[4].DatabaseTypeName()
	rows.Next()
	must(0, rows.Scan(&title, &price, &isSold, &cover, &added, &stored, &owner))
	return []any{id, title, price, isSold, cover != nil, added.Equal(noon), stored, owner.Valid, declared}
}

func failures() []any {
	must(db.Exec(add, "a"))
	_, duplicate := db.Exec(add, "a")
	_, invalid := db.Query("SELECT * FROM absent")
	missing := db.QueryRow("SELECT id FROM books WHERE 0").Scan(new(int))
	return []any{code(duplicate), code(invalid), missing == sql.ErrNoRows, sqlite.Open("absent").Ping() != nil}
}

func transactions() []any {
	kept := must(db.Begin())
	for _, text := range []string{"INSERT INTO books (title) VALUES ('kept')", "SAVEPOINT s", "DELETE FROM books", "ROLLBACK TO s"} {
		must(kept.Exec(text))
	}
	before := titles()
	must(0, kept.Commit())

	undone := must(db.Begin())
	must(undone.Exec("DELETE FROM books; INSERT INTO books (title) VALUES ('undone')"))
	must(0, undone.Rollback())

	orphan := must(db.Begin())
	must(orphan.Exec("UPDATE books SET owner_id = 99"))
	deferred := orphan.Commit()

	reader := must(db.BeginTx(context.Background(), &sql.TxOptions{ReadOnly: true}))
	defer reader.Rollback()
	_, refused := reader.Exec(add, "read only")
	must(db.Exec(add, "beside"))
	return []any{before, code(deferred), refused != nil, titles()}
}

func scripts() []any {
	id := must(must(db.Exec("INSERT INTO books (id, title) VALUES (3, 'a;b'); -- one; statement")).LastInsertId())
	count := must(must(db.Exec("UPDATE books SET price = 1; UPDATE books SET price = 2;")).RowsAffected())
	_, err := db.Exec("DELETE FROM books; INSERT INTO books (title) VALUES (NULL)")
	return []any{id, count, code(err), titles()}
}
