// Command promises is one durable server with the kinds of API that products have: versions, Base64, requests for
// several keys, locks that expire, a log, and a login. Its argument names a planted bug, or is "none".
package main

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"sync"
)

const journalPath = "/tmp/journal"

var bug = os.Args[1]

type entry struct {
	Key     string
	Value   []byte
	Version int
}

type state struct {
	Entries map[string]entry
	Holders map[string]string
	Log     []string
}

type server struct {
	mu      sync.Mutex
	journal *os.File
	state   state
	listed  map[string]bool
	locks   locks
	oldLog  []string
	session string
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func encode(value any) string {
	text, err := json.Marshal(value)
	check(err)
	return string(text)
}

// load takes the last whole state from the journal.
func (s *server) load() {
	var err error
	s.journal, err = os.OpenFile(journalPath, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	check(err)
	folder, err := os.Open("/tmp")
	check(err)
	check(folder.Sync())
	check(s.journal.Sync())
	content, err := io.ReadAll(s.journal)
	check(err)

	s.state = state{Entries: map[string]entry{}, Holders: map[string]string{}}
	for line := range bytes.Lines(content) {
		var saved state
		if json.Unmarshal(line, &saved) == nil {
			s.state = saved
		}
	}
}

func (s *server) save() {
	_, err := s.journal.WriteString("\n" + encode(s.state) + "\n")
	check(err)
	check(s.journal.Sync())
}

// route runs a handler under the lock.
func (s *server) route(pattern string, handler func(request *http.Request, body []byte) (int, string)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body)
		if err != nil {
			return
		}
		s.mu.Lock()
		status, text := http.StatusForbidden, "log in first"
		if s.admits(request) {
			status, text = handler(request, body)
		}
		if found, exists := s.state.Entries[request.PathValue("key")]; exists {
			w.Header().Set("ETag", encode(found.Version))
		}
		s.mu.Unlock()
		w.WriteHeader(status)
		_, _ = io.WriteString(w, text)
	})
}

func main() {
	s := &server{}
	s.load()
	s.serveKeys()
	s.serveLocks()
	s.serveLog()
	s.serveLogin()
	check(http.ListenAndServe(":80", nil))
}
