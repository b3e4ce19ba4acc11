package main

import "testing"

func TestAnswer(t *testing.T) {
	for _, it := range []struct {
		method, url string
		status      int
		text        string
	}{
		{"GET", "/", 200, "Hello, world!\n"},
		{"GET", "/Ann", 200, "Hello, Ann!\n"},
		{"PUT", "/Ann", 405, "PUT is not allowed\n"},
	} {
		if status, text := answer(it.method, it.url, nil); status != it.status || text != it.text {
			t.Errorf("%s %s: %d %q", it.method, it.url, status, text)
		}
	}
}
