package main

import (
	"net/http"
	"time"
)

const lease = 800 * time.Millisecond

// locks has the end of each lease. It is not durable, so a restart begins all leases afresh.
type locks map[string]time.Time

func (s *server) holder(name string) string {
	if time.Now().After(s.locks[name]) && bug != "never-expires" && s.state.Holders[name] != "" {
		delete(s.state.Holders, name)
		s.save()
	}
	return s.state.Holders[name]
}

func (s *server) serveLocks() {
	s.locks = locks{}
	for name := range s.state.Holders {
		if bug != "restart-ends-leases" {
			s.locks[name] = time.Now().Add(lease)
		}
	}

	s.route("PUT /locks/{name}", func(request *http.Request, owner []byte) (int, string) {
		name := request.PathValue("name")
		if s.holder(name) != "" {
			return http.StatusConflict, "held"
		}
		s.state.Holders[name], s.locks[name] = string(owner), time.Now().Add(lease)
		s.save()
		return http.StatusOK, encode(map[string]string{"token": string(owner)})
	})
	s.route("POST /locks/{name}", func(request *http.Request, owner []byte) (int, string) {
		name := request.PathValue("name")
		if s.holder(name) != string(owner) {
			return http.StatusConflict, "not yours"
		}
		if bug != "ignores-renewals" {
			s.locks[name] = time.Now().Add(lease)
		}
		return http.StatusOK, ""
	})
	s.route("DELETE /locks/{name}", func(request *http.Request, owner []byte) (int, string) {
		name := request.PathValue("name")
		if s.holder(name) != string(owner) {
			return http.StatusConflict, "not yours"
		}
		delete(s.state.Holders, name)
		s.save()
		return http.StatusOK, ""
	})
}
