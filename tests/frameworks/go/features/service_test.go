package main

import (
	"net/http/httptest"
	"slices"
	"testing"

	"service.local/hello/bookshop/fake"
	greeter "service.local/hello/bookshop/generated/shop_greeter_greeter"
	"service.local/hello/bookshop/metrics"
)

func get(url string) string {
	response := httptest.NewRecorder()
	routes().ServeHTTP(response, httptest.NewRequest("GET", url, nil))
	return response.Body.String()
}

func TestTheFakesBehaveLikeTheHost(t *testing.T) {
	t.Cleanup(fake.Reset)
	fake.Config("greeting", "Tere")
	if text := get("/library"); text != "checked" {
		t.Error(text)
	}
	if count := fake.Metric("checks", metrics.Labels{"kind": "library"}); count != 2 {
		t.Error(count)
	}
}

func TestAHandlerAnswersStatements(t *testing.T) {
	t.Cleanup(fake.Reset)
	var seen []string
	fake.Postgres(func(database, statement string, parameters []any) (fake.Result, error) {
		seen = append(seen, statement)
		return fake.Result{Columns: []string{"n"}, Rows: [][]any{parameters}}, nil
	})
	var number int
	transaction := must(db.Begin())
	must(0, transaction.QueryRow("SELECT $1", 7).Scan(&number))
	must(0, transaction.Commit())
	if number != 7 || !slices.Equal(seen, []string{"BEGIN", "SELECT $1", "COMMIT"}) {
		t.Error(number, seen)
	}
}

func TestAFunctionReplacesAService(t *testing.T) {
	greeter.Greet = func(name string) string { return "Hi, " + name }
	if text := get("/greet/Ann"); text != "Hi, Ann" {
		t.Error(text)
	}
}
