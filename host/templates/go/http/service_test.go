package main

import (
	"net/http/httptest"
	"testing"
)

func TestRoutes(t *testing.T) {
	for _, it := range []struct {
		method, url string
		status      int
		text        string
	}{
		{"GET", "/", 200, "Hello, world!\n"},
		{"GET", "/Ann", 200, "Hello, Ann!\n"},
		{"PUT", "/Ann", 405, "Method Not Allowed\n"},
	} {
		response := httptest.NewRecorder()
		routes().ServeHTTP(response, httptest.NewRequest(it.method, it.url, nil))
		if response.Code != it.status || response.Body.String() != it.text {
			t.Errorf("%s %s: %d %q", it.method, it.url, response.Code, response.Body)
		}
	}
}
