package main

import (
	"crypto/rand"
	"net/http"
	"os"
	"strings"
)

// admits demands a session if the variable LOGIN is set. Each restart ends the session.
func (s *server) admits(request *http.Request) bool {
	if os.Getenv("LOGIN") == "" || strings.HasPrefix(request.URL.Path, "/sys/") {
		return true
	}
	return s.session != "" && request.Header.Get("Token") == s.session
}

func (s *server) serveLogin() {
	s.route("POST /sys/init", func(*http.Request, []byte) (int, string) {
		password := rand.Text()
		s.put("password", []byte(password))
		s.save()
		return http.StatusOK, encode(map[string][]string{"keys": {password}})
	})
	s.route("POST /sys/login", func(_ *http.Request, password []byte) (int, string) {
		if string(password) != string(s.state.Entries["password"].Value) || (bug == "stays-sealed" && len(s.state.Entries) > 1) {
			return http.StatusForbidden, "wrong password"
		}
		s.session = rand.Text()
		return http.StatusOK, encode(map[string]string{"token": s.session})
	})
}
