package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/hashicorp/raft"
)

const requestTimeout = time.Second

// item is the body of a write, and of the reply to a read.
type item struct {
	Value string `json:"value"`
}

type api struct {
	node  *raft.Raft
	store *store
}

func newAPI(node *raft.Raft, store *store) http.Handler {
	a := &api{node: node, store: store}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/kv/{key}", a.get)
	mux.HandleFunc("PUT /v1/kv/{key}", a.put)
	mux.HandleFunc("DELETE /v1/kv/{key}", a.delete)
	mux.HandleFunc("POST /v1/members/{id}", a.addMember)
	return mux
}

func (a *api) get(w http.ResponseWriter, r *http.Request) {
	// A barrier succeeds only on the leader, and only after all earlier writes are in its store.
	if err := a.node.Barrier(requestTimeout).Error(); err != nil {
		a.fail(w, r, err)
		return
	}

	key := r.PathValue("key")
	value, found := a.store.get(key)
	if !found {
		http.Error(w, "no such key", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(item{Value: value})
}

func (a *api) put(w http.ResponseWriter, r *http.Request) {
	var body item
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a.apply(w, r, command{Op: "put", Key: r.PathValue("key"), Value: body.Value})
}

func (a *api) delete(w http.ResponseWriter, r *http.Request) {
	a.apply(w, r, command{Op: "delete", Key: r.PathValue("key")})
}

// apply replicates a command, and replies when this server's store has applied it.
func (a *api) apply(w http.ResponseWriter, r *http.Request, cmd command) {
	data, err := json.Marshal(cmd)
	if err == nil {
		err = a.node.Apply(data, requestTimeout).Error()
	}
	if err != nil {
		a.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (a *api) addMember(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	if err := a.node.AddVoter(raft.ServerID(id), raftAddress(id), 0, requestTimeout).Error(); err != nil {
		a.fail(w, r, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// fail redirects a request that needs the leader. After any other error, a write may still take effect.
func (a *api) fail(w http.ResponseWriter, r *http.Request, err error) {
	_, leader := a.node.LeaderWithID()
	if errors.Is(err, raft.ErrNotLeader) && leader != "" {
		target := fmt.Sprintf("http://%s:%s%s", leader, httpPort, r.URL.RequestURI())
		http.Redirect(w, r, target, http.StatusTemporaryRedirect)
		return
	}
	http.Error(w, err.Error(), http.StatusServiceUnavailable)
}
