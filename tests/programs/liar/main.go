// Liar is a single server that gives one kind of wrong reply to every third operation of one kind.
//
// Usage: liar WORKLOAD OPERATION REPLY
package main

import (
	"log"
	"net/http"
	"os"
	"sync"
)

// A request is read, write, cas or delete. For a lock, write acquires it and delete releases it.
type request struct {
	operation, key, old, value string
}

// A reply is done, value, missing, mismatch, rejected or unknown.
type reply struct {
	kind   string
	values []string
}

var (
	workload, wrongOperation, wrongReply = os.Args[1], os.Args[2], os.Args[3]

	mutex sync.Mutex
	count int
)

func answer(r request) reply {
	mutex.Lock()
	defer mutex.Unlock()

	if r.operation != wrongOperation && wrongOperation != "each" {
		return perform(r)
	}
	if count++; count%3 != 0 {
		return perform(r)
	}

	switch wrongReply {
	case "value":
		return oldValue(r)
	case "rejected":
		perform(r)
	case "unknown":
		// This reply is true with an effect, and without one.
		if count%2 == 0 {
			perform(r)
		}
	case "true-rejection":
		return reply{kind: "rejected"}
	}
	return reply{kind: wrongReply}
}

func main() {
	go serveRedis()
	http.HandleFunc("/{key}", serveHTTP)
	http.HandleFunc("POST /v3/kv/{method}", serveEtcd)
	log.Fatal(http.ListenAndServe(":80", nil))
}
