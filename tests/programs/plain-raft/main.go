// A small Raft that logs no election, so raftbox sees no leader. Each message has the whole log.
//
// The second argument is a mode. The first two are correct:
//
//	right             retries everything
//	resolves-first    panics at its start if it cannot look up a peer
//	gives-up          panics if it leads, and has not reached a peer for 5 s
//	final-lookup      never contacts a peer again after one failed lookup
//	index-only        acknowledges a write as soon as any entry is committed at its index
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"
)

// An Entry without a value is a read.
type Entry struct {
	Term       int
	Key, Value string
}

// State is both the file on the disk and the message between servers.
type State struct {
	Term   int
	Vote   string
	Log    []Entry
	Commit int
}

const heartbeat = 50 * time.Millisecond

var (
	me, mode = "s" + os.Args[1], os.Args[2]
	peers    = slices.DeleteFunc([]string{"s1", "s2", "s3"}, func(name string) bool { return name == me })
	client   = http.Client{Timeout: 2 * heartbeat}

	mu      sync.Mutex
	state   State
	leads   bool
	heard   = time.Now()
	reached = map[string]time.Time{}
	dropped = map[string]bool{}
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func save() {
	file, err := os.Create("/data/new")
	must(err)
	must(errors.Join(json.NewEncoder(file).Encode(state), file.Sync(), file.Close(), os.Rename("/data/new", "/data/state")))
	folder, err := os.Open("/data")
	must(err)
	must(errors.Join(folder.Sync(), folder.Close()))
}

// position orders logs by their last entries.
func position(entries []Entry) []int {
	if len(entries) == 0 {
		return nil
	}
	return []int{entries[len(entries)-1].Term, len(entries)}
}

func commit(count int) {
	if count > state.Commit {
		state.Commit = count
		fmt.Println("applied", count)
	}
}

func follow(term int) {
	if term > state.Term {
		state.Term, state.Vote, leads = term, "", false
		save()
	}
}

// receive handles a request for a vote or the log of a leader. Its reply has the vote of this server.
func receive(w http.ResponseWriter, r *http.Request) {
	var message State
	if json.NewDecoder(r.Body).Decode(&message) != nil {
		return
	}
	mu.Lock()
	defer mu.Unlock()
	follow(message.Term)
	order := slices.Compare(position(message.Log), position(state.Log))
	if message.Term == state.Term && r.URL.Path == "/raft/append" {
		heard, state.Vote = time.Now(), message.Vote
		if order > 0 {
			state.Log = message.Log
			save()
		}
		commit(message.Commit)
	} else if message.Term == state.Term && state.Vote == "" && order >= 0 {
		heard, state.Vote = time.Now(), message.Vote
		save()
	}
	json.NewEncoder(w).Encode(State{Term: state.Term, Vote: state.Vote})
}

// send sends the state to a peer. One reply that agrees makes a majority.
func send(peer, path string, sent State) {
	body, _ := json.Marshal(sent)
	var reply State
	response, err := client.Post("http://"+peer+":7000"+path, "", bytes.NewReader(body))
	if err == nil {
		err = json.NewDecoder(response.Body).Decode(&reply)
		response.Body.Close()
	}

	mu.Lock()
	defer mu.Unlock()
	if lookup := new(net.DNSError); errors.As(err, &lookup) {
		log.Print(lookup)
		dropped[peer] = mode == "final-lookup"
	}
	if err != nil {
		if mode == "gives-up" && leads && time.Since(reached[peer]) > 5*time.Second {
			panic("too many retries")
		}
		return
	}
	reached[peer] = time.Now()
	if follow(reply.Term); state.Term != sent.Term || reply.Vote != me {
		return
	}
	if path == "/raft/append" {
		commit(len(sent.Log))
	} else if !leads {
		leads, state.Log = true, append(slices.Clip(state.Log), Entry{Term: state.Term})
		for _, peer := range peers {
			reached[peer] = time.Now()
		}
		save()
	}
}

func broadcast(path string) {
	for _, peer := range peers {
		if !dropped[peer] {
			go send(peer, path, state)
		}
	}
}

// serve appends a read or a write, and replies when that is committed.
func serve(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(r.Body)
	mu.Lock()
	defer mu.Unlock()
	if !leads || err != nil {
		w.WriteHeader(http.StatusMisdirectedRequest)
		return
	}
	index, entry := len(state.Log), Entry{state.Term, r.URL.Path, string(value)}
	state.Log = append(slices.Clip(state.Log), entry)
	save()
	for deadline := time.Now().Add(6 * heartbeat); state.Commit <= index && time.Now().Before(deadline); {
		mu.Unlock()
		time.Sleep(heartbeat / 2)
		mu.Lock()
	}

	trustsIndex := mode == "index-only" && r.Method == http.MethodPut
	if state.Commit <= index || (state.Log[index] != entry && !trustsIndex) {
		w.WriteHeader(http.StatusGatewayTimeout)
	} else if r.Method == http.MethodGet {
		for _, earlier := range slices.Backward(state.Log[:index]) {
			if earlier.Key == entry.Key && earlier.Value != "" {
				io.WriteString(w, earlier.Value)
				return
			}
		}
		w.WriteHeader(http.StatusNotFound)
	}
}

func main() {
	if mode == "resolves-first" {
		for _, peer := range peers {
			_, err := net.LookupHost(peer)
			must(err)
		}
	}
	if saved, err := os.ReadFile("/data/state"); err == nil {
		must(json.Unmarshal(saved, &state))
		state.Commit = 0
	}
	http.HandleFunc("/raft/", receive)
	http.HandleFunc("GET /kv/", serve)
	http.HandleFunc("PUT /kv/", serve)
	go func() { must(http.ListenAndServe(":7000", nil)) }()

	for range time.Tick(heartbeat) {
		mu.Lock()
		if leads {
			broadcast("/raft/append")
		} else if time.Since(heard) > time.Duration(4+rand.Intn(8))*heartbeat {
			heard, state.Term, state.Vote = time.Now(), state.Term+1, me
			save()
			broadcast("/raft/vote")
		}
		mu.Unlock()
	}
}
