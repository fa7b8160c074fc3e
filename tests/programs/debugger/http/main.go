// A server whose replies leave after other goroutines have run, and a client that checks them. A comment such as
// `stop: NAME` marks a line for the questions.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

var expired atomic.Bool

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// renew loses the lease if a sync takes too long.
func renew(file *os.File) {
	for range time.Tick(10 * time.Millisecond) {
		start := time.Now()
		file.WriteString("x")
		file.Sync()
		if time.Since(start) > 300*time.Millisecond {
			expired.Store(true)
		}
	}
}

func lease(w http.ResponseWriter, _ *http.Request) {
	if expired.Load() {
		io.WriteString(w, "gone") // stop: reply
	}
	time.Sleep(30 * time.Millisecond)
}

func ping(w http.ResponseWriter, _ *http.Request) {
	io.WriteString(w, "pong") // stop: ping
}

func get(client *http.Client, path string) string {
	reply := must(client.Get("http://s1" + path)) // stop: request
	defer reply.Body.Close()
	return string(must(io.ReadAll(reply.Body))) // stop: body
}

func main() {
	if os.Args[1] == "server" {
		go renew(must(os.Create("/tmp/lease")))
		http.HandleFunc("/lease", lease)
		http.Handle("/ping", http.TimeoutHandler(http.HandlerFunc(ping), time.Second, ""))
		log.Fatal(http.ListenAndServe(":80", nil))
	}

	time.Sleep(50 * time.Millisecond)
	go func() {
		for other := (&http.Client{Transport: &http.Transport{}}); ; time.Sleep(7 * time.Millisecond) {
			get(other, "/ping")
		}
	}()
	for range 20 {
		answer := get(http.DefaultClient, "/lease")
		time.Sleep(40 * time.Millisecond)
		if answer == "gone" {
			log.Fatal("the lease is gone") // stop: exit
		}
	}
}
