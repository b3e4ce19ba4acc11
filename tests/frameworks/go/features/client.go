package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// fetch posts the request's body to all `url` parameters at once.
func fetch(w http.ResponseWriter, r *http.Request) {
	client := http.DefaultClient
	switch r.URL.Query().Get("client") {
	case "impatient":
		client = &http.Client{Timeout: 200 * time.Millisecond}
	case "cloned":
		client = &http.Client{Transport: http.DefaultTransport.(*http.Transport).Clone()}
	}
	body, urls := must(io.ReadAll(r.Body)), r.URL.Query()["url"]
	results := make([]string, len(urls))
	var group sync.WaitGroup
	for index, url := range urls {
		var source io.Reader = bytes.NewReader(body)
		if index%2 == 1 {
			// Hides the length, so that the body is sent in chunks.
			source = io.MultiReader(source)
		}
		group.Go(func() { results[index] = post(client, url, source) })
	}
	group.Wait()
	fmt.Fprint(w, strings.Join(results, "\n"))
}

func post(client *http.Client, url string, body io.Reader) string {
	request := must(http.NewRequest("POST", url, body))
	request.Header.Set("X-Shelf", "top")
	response, err := client.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return fmt.Sprintf("%d %s %s", response.StatusCode, response.Cookies()[0], must(io.ReadAll(response.Body)))
}
