// Uses what ordinary servers use. tests/frameworks/test_go.py calls each route.
package main

import (
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"strconv"
	"time"

	"service.local/hello/bookshop/config"
	greeter "service.local/hello/bookshop/generated/shop_greeter_greeter"
	"service.local/hello/bookshop/store"
)

//go:embed notice.txt
var files embed.FS

var greeting = config.Get("greeting", "Hello")

func main() {
	stopping, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	server := &http.Server{Addr: "localhost:" + os.Getenv("PORT"), Handler: routes()}
	go func() { log.Fatal(server.ListenAndServe()) }()
	<-stopping.Done()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /static/", http.StripPrefix("/static", http.FileServerFS(files)))
	mux.HandleFunc("GET /books/{id}", func(w http.ResponseWriter, r *http.Request) {
		slog.Info("found a book", "id", r.PathValue("id"))
		http.SetCookie(w, &http.Cookie{Name: "a", Value: "1"})
		http.SetCookie(w, &http.Cookie{Name: "b", Value: "2"})
		fmt.Fprintln(w, greeting, r.PathValue("id"), r.FormValue("q"), r.Host, r.Header.Get("X-Shelf"), must(r.Cookie("user")).Value)
	})
	mux.HandleFunc("/status/{code}", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(must(strconv.Atoi(r.PathValue("code"))))
		fmt.Fprint(w, r.Method)
	})
	mux.HandleFunc("GET /zone", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, time.Unix(0, 0).In(must(time.LoadLocation("Asia/Tokyo"))).Format(time.Kitchen))
	})
	mux.HandleFunc("POST /echo", func(w http.ResponseWriter, r *http.Request) {
		for piece := make([]byte, 32<<10); ; {
			count, err := r.Body.Read(piece)
			w.Write(piece[:count])
			w.(http.Flusher).Flush()
			if err != nil {
				return
			}
		}
	})
	mux.HandleFunc("POST /size", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, must(io.Copy(io.Discard, r.Body)))
	})
	mux.HandleFunc("POST /upload", func(w http.ResponseWriter, r *http.Request) {
		// With so little memory, the file goes to /tmp.
		must(0, r.ParseMultipartForm(1024))
		file := must(r.MultipartForm.File["file"][0].Open())
		defer file.Close()
		fmt.Fprintf(w, "%x", sha256.Sum256(must(io.ReadAll(file))))
	})
	mux.HandleFunc("GET /panic", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "begun")
		if r.FormValue("late") != "" {
			w.(http.Flusher).Flush()
		}
		panic("the shelf fell")
	})
	mux.HandleFunc("GET /deadlock", func(http.ResponseWriter, *http.Request) { <-make(chan int) })
	mux.HandleFunc("GET /later", func(w http.ResponseWriter, r *http.Request) {
		url := r.FormValue("url")
		go func() { slog.Info("sent later", "result", post(http.DefaultClient, url, nil)) }()
	})
	mux.HandleFunc("GET /greet/{name}", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, greeter.Greet(r.PathValue("name")))
	})
	mux.HandleFunc("GET /count/{prefix...}", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, len(must(store.Default.Items(r.PathValue("prefix")))))
	})
	mux.HandleFunc("POST /proxy/{port}", func(w http.ResponseWriter, r *http.Request) {
		httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "127.0.0.1:" + r.PathValue("port")}).ServeHTTP(w, r)
	})
	mux.HandleFunc("POST /fetch", fetch)
	mux.HandleFunc("GET /library", library)
	mux.HandleFunc("GET /postgres", database)
	return mux
}
