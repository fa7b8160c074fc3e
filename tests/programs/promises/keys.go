package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

func (s *server) put(key string, value []byte) {
	// As in etcd, the versions of a key start afresh after a delete.
	s.state.Entries[key] = entry{key, value, s.state.Entries[key].Version + 1}
	s.listed[key] = true
}

// yield lets other requests run.
func (s *server) yield() {
	s.mu.Unlock()
	time.Sleep(20 * time.Millisecond)
	s.mu.Lock()
}

func (s *server) readMany(keys []string) []entry {
	found := []entry{}
	for _, key := range keys {
		if one, exists := s.state.Entries[key]; exists {
			found = append(found, one)
		}
		if bug == "torn-read" {
			s.yield()
		}
	}
	return found
}

func (s *server) writeMany(entries []entry) {
	for _, one := range entries {
		s.put(one.Key, one.Value)
		if bug == "torn-write" {
			s.save()
		}
	}
	s.save()
}

func (s *server) write(request *http.Request, body []byte) (int, string) {
	key := request.PathValue("key")
	if expected := request.URL.Query().Get("cas") + request.Header.Get("If-Match"); expected != "" {
		if expected != encode(s.state.Entries[key].Version) {
			return http.StatusOK, "false"
		}
		if bug == "checks-version-early" {
			s.yield()
		}
	}
	s.put(key, body)
	s.save()
	return http.StatusOK, "true"
}

// transact takes words such as k0, which reads, and k0=5, which writes. It returns the values in the second form.
func (s *server) transact(_ *http.Request, body []byte) (int, string) {
	var keys, values []string
	var writes []entry
	for word := range strings.FieldsSeq(string(body)) {
		if key, value, isWrite := strings.Cut(word, "="); isWrite {
			writes = append(writes, entry{Key: key, Value: []byte(value)})
		} else {
			keys = append(keys, key)
		}
	}
	for _, one := range s.readMany(keys) {
		values = append(values, one.Key+"="+string(one.Value))
	}
	if len(writes) > 0 {
		if bug == "no-isolation" {
			s.yield()
		}
		s.writeMany(writes)
	}
	return http.StatusOK, strings.Join(values, " ")
}

// writeIf writes some entries if each condition names the current value of its key, or its current version.
func (s *server) writeIf(_ *http.Request, body []byte) (int, string) {
	var request struct{ If, Then []entry }
	check(json.Unmarshal(body, &request))
	for _, wanted := range request.If {
		isWritten := slices.ContainsFunc(request.Then, func(one entry) bool { return one.Key == wanted.Key })
		if bug == "compares-only-written-keys" && !isWritten {
			continue
		}
		found, exists := s.state.Entries[wanted.Key]
		if !exists || wanted.Version != found.Version && !bytes.Equal(wanted.Value, found.Value) {
			if bug == "writes-despite-mismatch" {
				s.writeMany(request.Then[:1])
			}
			return http.StatusOK, `{"succeeded": false}`
		}
	}
	if bug == "compares-early" {
		s.yield()
	}
	s.writeMany(request.Then)
	return http.StatusOK, `{"succeeded": true}`
}

func (s *server) serveKeys() {
	s.listed = map[string]bool{}
	for key := range s.state.Entries {
		if bug != "forgets-index" {
			s.listed[key] = true
		}
	}

	s.route("PUT /kv/{key}", s.write)
	s.route("POST /transact", s.transact)
	s.route("POST /if", s.writeIf)
	s.route("GET /kv/{key}", func(request *http.Request, _ []byte) (int, string) {
		if found, exists := s.state.Entries[request.PathValue("key")]; exists {
			return http.StatusOK, encode([]entry{found})
		}
		return http.StatusNotFound, ""
	})
	s.route("DELETE /kv/{key}", func(request *http.Request, _ []byte) (int, string) {
		delete(s.state.Entries, request.PathValue("key"))
		if bug != "lists-deleted-keys" {
			delete(s.listed, request.PathValue("key"))
		}
		s.save()
		return http.StatusOK, "true"
	})
	s.route("POST /many", func(_ *http.Request, body []byte) (int, string) {
		var entries []entry
		check(json.Unmarshal(body, &entries))
		s.writeMany(entries)
		return http.StatusOK, ""
	})
	s.route("GET /many", func(request *http.Request, _ []byte) (int, string) {
		return http.StatusOK, encode(s.readMany(request.URL.Query()["key"]))
	})
	s.route("GET /all", func(*http.Request, []byte) (int, string) {
		return http.StatusOK, encode(s.state.Entries)
	})
	s.route("GET /keys", func(*http.Request, []byte) (int, string) {
		return http.StatusOK, strings.Join(slices.Sorted(maps.Keys(s.listed)), " ")
	})
}
