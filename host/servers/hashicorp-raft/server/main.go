// Server keeps some texts with hashicorp/raft. It has its log in a bolt database, and answers HTTP.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

const (
	// Each server has a machine of its own, so all can use the same path. Its files survive a crash.
	folder = "/tmp/raft"
	// With short timeouts, each second of a run has more elections.
	timeout = 100 * time.Millisecond
)

func main() {
	config := raft.DefaultConfig()
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
	config.SnapshotInterval, config.LogLevel = 2*timeout, "INFO"
	flag.Uint64Var(&config.TrailingLogs, "trailing", 20, "the number of entries that stay after a snapshot")
	flag.Uint64Var(&config.SnapshotThreshold, "threshold", 50, "the number of entries between two snapshots")
	flag.IntVar(&config.MaxAppendEntries, "batch", 64, "the most entries in one message")
	id := flag.Int("id", 1, "the number of this server")
	hasPreVote := flag.Bool("pre-vote", true, "ask for votes before a new term")
	joins := flag.Bool("join", false, "wait until a cluster adds this server")
	flag.Parse()
	// Otherwise a leader that is demoted to a learner would stop.
	config.ShutdownOnRemove = false
	config.LocalID, config.PreVoteDisabled = raft.ServerID(fmt.Sprint(*id)), !*hasPreVote
	store := &store{state: state{Values: map[string]string{}}}
	node, err := start(*id, *joins, config, store)
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /{key}", func(w http.ResponseWriter, r *http.Request) {
		// After a barrier, this server has everything that was written before.
		if succeeds(w, node.Barrier(timeout).Error()) {
			fmt.Fprint(w, store.get(r.PathValue("key")))
		}
	})
	change := func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if !succeeds(w, err) {
			return
		}
		entry, err := json.Marshal(write{r.PathValue("key"), r.URL.Query().Get("old"), string(value)})
		if !succeeds(w, err) {
			return
		}
		if result := node.Apply(entry, timeout); succeeds(w, result.Error()) {
			fmt.Fprint(w, result.Response())
		}
	}
	http.HandleFunc("PUT /{key}", change)
	http.HandleFunc("DELETE /{key}", change)
	http.HandleFunc("POST /transfer/{id}", func(w http.ResponseWriter, r *http.Request) {
		to := r.PathValue("id")
		succeeds(w, node.LeadershipTransferToServer(raft.ServerID(to), address(to)).Error())
	})
	http.HandleFunc("POST /load/{key}", func(w http.ResponseWriter, r *http.Request) {
		succeeds(w, load(node, r.PathValue("key")))
	})
	serveMembers(node)
	log.Fatal(http.ListenAndServe(":7000", nil))
}

// load writes a key many times without waiting. So a leader that is cut off gets a long log that others lack.
func load(node *raft.Raft, key string) error {
	if node.State() != raft.Leader {
		return raft.ErrNotLeader
	}
	for range rand.IntN(12) {
		entry, err := json.Marshal(write{Key: key, Value: fmt.Sprint(rand.Uint32())})
		if err != nil {
			return err
		}
		node.Apply(entry, timeout)
	}
	return nil
}

// succeeds answers an error, if there is one. Its status says whether the request can still have an effect.
func succeeds(w http.ResponseWriter, err error) bool {
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
	return err == nil
}

func address(id any) raft.ServerAddress {
	return raft.ServerAddress(fmt.Sprintf("s%v:7001", id))
}

// start joins the cluster, or begins it.
func start(id int, joins bool, config *raft.Config, store raft.FSM) (*raft.Raft, error) {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, err
	}
	logs, err := boltdb.NewBoltStore(folder + "/raft.db")
	if err != nil {
		return nil, err
	}
	// bolt does not make the name of a new database durable.
	if err := syncFolders(folder, "/tmp"); err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(folder, 2, io.Discard)
	if err != nil {
		return nil, err
	}
	own, err := net.ResolveTCPAddr("tcp", string(address(id)))
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransport(own.String(), own, 3, 5*timeout, os.Stderr)
	if err != nil {
		return nil, err
	}
	var all raft.Configuration
	for id := range 3 {
		server := raft.Server{ID: raft.ServerID(fmt.Sprint(id + 1)), Address: address(id + 1)}
		all.Servers = append(all.Servers, server)
	}
	if !joins {
		err = raft.BootstrapCluster(config, logs, logs, snapshots, transport, all)
	}
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return nil, err
	}
	return raft.NewRaft(config, store, logs, &terms{StableStore: logs}, snapshots, transport)
}

func syncFolders(paths ...string) error {
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// terms prints each term that Raft saves. raftbox checks that it never falls.
type terms struct {
	raft.StableStore
	mutex sync.Mutex
}

func (t *terms) SetUint64(key []byte, value uint64) error {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	err := t.StableStore.SetUint64(key, value)
	if err == nil && string(key) == "CurrentTerm" {
		fmt.Println("saved term", value)
	}
	return err
}
