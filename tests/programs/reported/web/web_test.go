// Package web has the model that needs net/http. A separate package keeps the binary of the other tests small.
package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"example.com/reported/internal/concurrently"
)

// A handler sends the headers of an event stream, and then subscribes. If the client publishes an event in between, the event never arrives.
// https://github.com/ViSiON-3/vision-3-bbs/pull/108
func TestBugLateSubscribe(t *testing.T)   { lateSubscribe(t, false) }
func TestFixedLateSubscribe(t *testing.T) { lateSubscribe(t, true) }

func lateSubscribe(t *testing.T, fixed bool) {
	var lock sync.Mutex
	var subscribers []chan string
	subscribe := func(events chan string) {
		lock.Lock()
		defer lock.Unlock()
		subscribers = append(subscribers, events)
	}
	publish := func(event string) {
		lock.Lock()
		defer lock.Unlock()
		for _, events := range subscribers {
			events <- event
		}
	}
	testEnded := t.Context().Done()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		events := make(chan string, 1)
		if fixed {
			subscribe(events)
		}
		w.(http.Flusher).Flush()
		if !fixed {
			subscribe(events)
		}
		select {
		case event := <-events:
			io.WriteString(w, event)
		case <-testEnded:
		}
	}))
	t.Cleanup(server.Close)

	var body []byte
	var err error
	concurrently.Run(t, func() {
		var response *http.Response
		if response, err = server.Client().Get(server.URL); err != nil {
			return
		}
		defer response.Body.Close()
		publish("hello")
		body, err = io.ReadAll(response.Body)
	})
	if err != nil || string(body) != "hello" {
		t.Fatalf("received %q with error %v, expected \"hello\"", body, err)
	}
}
