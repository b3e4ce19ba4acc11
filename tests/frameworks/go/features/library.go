package main

import (
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"service.local/hello/bookshop/config"
	"service.local/hello/bookshop/metrics"
	"service.local/hello/bookshop/passwords"
	"service.local/hello/bookshop/postgres"
	"service.local/hello/bookshop/store"
)

// library prints the checks that fail. It runs against both the host and the fakes.
func library(w http.ResponseWriter, r *http.Request) {
	check := func(name string, got any, expected string) {
		if fmt.Sprint(got) != expected {
			fmt.Fprintf(w, "%s: got %v, expected %s\n", name, got, expected)
		}
	}
	books := store.Default
	check("config", config.Get("greeting", "")+config.Get("absent", "!"), "Tere!")

	for _, key := range []string{"b", "b/2", "b/", "b/1", "c"} {
		must(0, books.Set(key, []byte(key[1:])))
	}
	check("keys", must(books.Keys("b/")), "[b/ b/1 b/2]")
	check("all keys", must(books.Keys("")), "[b b/ b/1 b/2 c]")
	check("items", fmt.Sprintf("%s", must(books.Items("b/"))), "[{b/ /} {b/1 /1} {b/2 /2}]")
	check("no items", must(books.Items("z")), "[]")
	check("empty value", must(books.Get("b")) != nil, "true")
	must(0, books.Delete("c"))
	_, err := books.Get("c")
	check("deleted", []bool{errors.Is(err, store.ErrNotFound), must(books.Exists("c"))}, "[true false]")
	check("increment", []int64{must(books.Increment("n", 5)), must(books.Increment("n", -2))}, "[5 3]")
	_, err = books.Increment("b/1", 1)
	check("not a number", err != nil, "true")
	swap := func(key string, expected []byte) bool { return must(books.CompareAndSwap(key, expected, []byte("x"))) }
	check("swap", []bool{swap("b", nil), swap("s", nil), swap("s", []byte("y")), swap("s", []byte("x"))}, "[false true false true]")
	var decoded map[string]int
	must(0, books.SetJSON("json", map[string]int{"pages": 3}))
	must(0, books.GetJSON("json", &decoded))
	check("json", decoded, "map[pages:3]")
	check("largest value", books.Set("large", make([]byte, 1_000_000)), "<nil>")
	check("large value", books.Set("large", make([]byte, 1_000_001)) != nil, "true")
	check("long key", books.Set(strings.Repeat("k", 3001), nil) != nil, "true")
	check("binary key", books.Set("\xff", nil), `store default: "\xff": not valid UTF-8`)

	hash := must(passwords.Hash("secret"))
	check("passwords", []bool{must(passwords.Verify("secret", hash)), must(passwords.Verify("guess", hash)), passwords.NeedsRehash(hash)}, "[true false false]")
	_, err = passwords.Verify("secret", "nonsense")
	check("malformed hash", err != nil, "true")

	metrics.Count("checks", 2, metrics.Labels{"kind": "library"})
	fmt.Fprint(w, "checked")
}

var db = postgres.Open("default")

func database(w http.ResponseWriter, r *http.Request) {
	const insert = "INSERT INTO books VALUES ($1, $2, $3, $4, $5, $6)"
	values := []any{1, "Emma", 9.5, true, []byte{0, 255}, time.Unix(86400, 5000)}
	must(db.Exec("CREATE TABLE books (id int PRIMARY KEY, title text, price float8, sold bool, cover bytea, added timestamptz)"))
	kept := must(db.BeginTx(r.Context(), &sql.TxOptions{Isolation: sql.LevelSerializable}))
	affected := must(must(kept.Exec(insert, values...)).RowsAffected())
	must(0, kept.Commit())
	undone := must(db.Begin())
	must(undone.Exec("DELETE FROM books"))
	must(0, undone.Rollback())
	_, err := db.Exec(insert, values...)
	refusal, _ := errors.AsType[*postgres.Error](err)

	var (
		title string
		price float64
		sold  bool
		cover []byte
		added postgres.Time
		null  sql.NullString
	)
	row := db.QueryRow("SELECT title, price, sold, cover, added, $2::text FROM books WHERE id = $1", 1, nil)
	must(0, row.Scan(&title, &price, &sold, &cover, &added, &null))
	fmt.Fprintln(w, affected, refusal.Code, refusal.Constraint, title, price, sold, cover, added.UnixMicro(), null.Valid)
}
