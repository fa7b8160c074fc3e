package main

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// A store answers reads, writes and compare-and-sets.
type store struct {
	sync.Mutex
	*journal
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	key, value := r.URL.Path[1:], string(body)
	if has("cuts-long-values") {
		value = value[:min(len(value), 512)]
	}
	s.Lock()
	defer s.Unlock()
	if r.Method == http.MethodGet {
		_, _ = io.WriteString(w, s.values[key])
		return
	}
	if old := r.URL.Query().Get("old"); old != "" && !s.matches(key, old) {
		w.WriteHeader(http.StatusConflict)
		return
	}
	if has("cas-releases-its-lock") {
		s.Unlock()
		time.Sleep(time.Millisecond)
		s.Lock()
	}
	if has("leaks-the-lock-of-a-key") && key == "k1" && s.values[key] != "" || !s.save(key, value) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

func (s *store) matches(key, old string) bool {
	value := s.values[key]
	if has("cas-compares-one-digit") && value != "" {
		return value[0] == old[0]
	}
	return value == old || has("cas-never-compares")
}
