// A primary, S1, that logs each write and copies it to a backup, S2. Clients use only the primary.
//
// The arguments are the number of the server, and the names of its flaws:
//
//	drops-writes   acknowledges some puts without any effect
//	keeps-deleted  does the same with each delete
//	rejects-late   applies some puts, and then answers "not leader"
//	reads-behind   answers some reads with the value before the last put
//	forgets        never syncs its log
//	hangs-up       applies some puts, closes their connections, and then rejects the next put
//	scrambles      is no bug: it hides the values in its log and in its messages
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"sync"
)

// An entry has its index behind its key, where a short value could be mistaken for it.
type entry struct {
	Key   string
	Index int
	Value string
}

type store struct {
	sync.Mutex
	file             *os.File
	values, previous map[string]string
	entries          int
	puts, reads      int
	refusesNextPut   bool
}

func has(flaw string) bool { return slices.Contains(os.Args[2:], flaw) }

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// scrambled is its own inverse.
func scrambled(text string) string {
	if !has("scrambles") {
		return text
	}
	result := []byte(text)
	for index := range result {
		result[index] ^= 0x10
	}
	return string(result)
}

func (s *store) apply(e entry) {
	s.previous[e.Key] = s.values[e.Key]
	s.values[e.Key] = scrambled(e.Value)
	s.entries++
}

func (s *store) save(line []byte) {
	_, err := s.file.Write(line)
	must(err)
	if !has("forgets") {
		must(s.file.Sync())
	}
}

func (s *store) write(key, value string) {
	e := entry{Key: key, Index: s.entries, Value: scrambled(value)}
	line, err := json.Marshal(e)
	must(err)
	line = append(line, '\n')
	s.save(line)
	s.apply(e)

	// The backup may miss an entry.
	if reply, err := http.Post("http://s2/entry", "text/plain", bytes.NewReader(line)); err == nil {
		must(reply.Body.Close())
	}
}

func (s *store) put(w http.ResponseWriter, r *http.Request) {
	s.puts++
	if s.refusesNextPut {
		s.refusesNextPut = false
		http.Error(w, "not leader", http.StatusServiceUnavailable)
		return
	}
	if has("drops-writes") && s.puts%13 == 0 {
		return
	}

	s.write(r.PathValue("key"), r.PathValue("value"))
	if has("rejects-late") && s.puts%11 == 0 {
		http.Error(w, "not leader", http.StatusServiceUnavailable)
	} else if has("hangs-up") && s.puts%5 == 0 {
		s.refusesNextPut = true
		panic(http.ErrAbortHandler)
	}
}

func (s *store) get(w http.ResponseWriter, r *http.Request) {
	s.reads++
	values := s.values
	if has("reads-behind") && s.reads%17 == 0 && s.reads < 40 {
		values = s.previous
	}
	fmt.Fprint(w, values[r.PathValue("key")])
}

func (s *store) delete(_ http.ResponseWriter, r *http.Request) {
	if !has("keeps-deleted") {
		s.write(r.PathValue("key"), "")
	}
}

func (s *store) backUp(_ http.ResponseWriter, r *http.Request) {
	if line, err := io.ReadAll(r.Body); err == nil {
		s.save(line)
	}
}

func main() {
	file, err := os.OpenFile("/tmp/log", os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
	must(err)
	folder, err := os.Open("/tmp")
	must(err)
	must(folder.Sync())

	s := &store{file: file, values: map[string]string{}, previous: map[string]string{}}
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var e entry
		if json.Unmarshal(lines.Bytes(), &e) == nil {
			s.apply(e)
		}
	}

	routes := map[string]http.HandlerFunc{
		"/put/{key}/{value}": s.put, "/get/{key}": s.get, "/delete/{key}": s.delete, "/entry": s.backUp,
	}
	for path, handler := range routes {
		http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
			s.Lock()
			defer s.Unlock()
			handler(w, r)
		})
	}
	log.Fatal(http.ListenAndServe(":80", nil))
}
