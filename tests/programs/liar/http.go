package main

import (
	"io"
	"net/http"
	"strings"
)

// tombstone is the value that the adapter of the stores writes for a delete.
const tombstone = "deleted"

var statuses = map[string]int{
	"done":     http.StatusOK,
	"value":    http.StatusOK,
	"missing":  http.StatusOK,
	"mismatch": http.StatusConflict,
	"rejected": http.StatusBadRequest,
	"unknown":  http.StatusInternalServerError,
}

func serveHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}

	parsed := request{operation: "write", key: r.PathValue("key"), old: r.URL.Query().Get("old"), value: string(body)}
	switch {
	case r.Method == http.MethodGet:
		parsed.operation = "read"
	case r.Method == http.MethodDelete || parsed.value == tombstone:
		parsed.operation = "delete"
	case parsed.old != "":
		parsed.operation = "cas"
	}

	result := answer(parsed)
	w.WriteHeader(statuses[result.kind])
	_, _ = io.WriteString(w, strings.Join(result.values, " "))
}
