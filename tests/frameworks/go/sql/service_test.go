package main

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"service.local/hello/bookshop/fake"
)

func TestAHandlerAnswersStatements(t *testing.T) {
	t.Cleanup(fake.Reset)
	var seen []string
	fake.SQLite(func(database, statement string, parameters []any) (fake.Result, error) {
		seen = append(seen, fmt.Sprint(statement, parameters))
		return fake.Result{Columns: []string{"added"}, Types: []string{"datetime"}, Rows: [][]any{{"1970-01-01T02:00:07+02:00"}}}, nil
	})
	var added time.Time
	transaction := must(db.Begin())
	must(0, transaction.QueryRow("SELECT :sold", sql.Named("sold", true)).Scan(&added))
	must(0, transaction.Commit())
	if all := strings.Join(seen, " "); added.Unix() != 7 || all != "BEGIN[] SELECT :sold[{{} sold 1}] COMMIT[]" {
		t.Error(added, all)
	}
}

func TestOnlyASingleStatementHasAnID(t *testing.T) {
	t.Cleanup(fake.Reset)
	fake.SQLite(func(string, string, []any) (fake.Result, error) { return fake.Result{}, nil })
	for text, isSingle := range map[string]bool{"a": true, "a;\r\n;": true, "a ';''b' [;c]; /* d */": true, "a; b": false, "a;-- b\n'c'": false} {
		if _, err := must(db.Exec(text)).LastInsertId(); (err == nil) != isSingle {
			t.Error(text, err)
		}
	}
}

func TestBadArgumentsNameTheFix(t *testing.T) {
	for fix, arguments := range map[string][]any{"[]byte": {"\xff"}, "sql.Named": {1, sql.Named("a", 2)}, "fake.SQLite": {1}} {
		if _, err := db.Exec(add, arguments...); !strings.Contains(fmt.Sprint(err), fix) {
			t.Error(fix, err)
		}
	}
}
