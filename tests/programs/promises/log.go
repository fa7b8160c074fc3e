package main

import (
	"net/http"
	"slices"
	"strings"
	"time"
)

// serveLog serves a log whose reads lag behind.
func (s *server) serveLog() {
	if bug == "loses-last-element" && len(s.state.Log) > 0 {
		s.state.Log = s.state.Log[:len(s.state.Log)-1]
	}
	go func() {
		for range time.Tick(300 * time.Millisecond) {
			s.mu.Lock()
			s.oldLog = slices.Clone(s.state.Log)
			if bug == "skips-an-element" && len(s.oldLog)%5 == 4 {
				s.oldLog = slices.Delete(s.oldLog, 1, 2)
			}
			s.mu.Unlock()
		}
	}()

	s.route("POST /log", func(_ *http.Request, element []byte) (int, string) {
		s.state.Log = append(s.state.Log, string(element))
		s.save()
		return http.StatusOK, ""
	})
	s.route("GET /log", func(*http.Request, []byte) (int, string) {
		return http.StatusOK, strings.Join(s.oldLog, " ")
	})
}
