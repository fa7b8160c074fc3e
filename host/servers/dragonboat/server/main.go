// Server keeps some texts with dragonboat. It has its log in pebble, and answers HTTP.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
)

const (
	// Each server has a machine of its own, so all can use the same path. Its files survive a crash.
	folder = "/tmp/raft"
	// dragonboat calls a Raft group a shard. This server has one.
	shard = 1
	// With short ticks, each second of a run has more elections.
	tick = 20 * time.Millisecond
	// A request waits this long for its result.
	timeout = 300 * time.Millisecond
)

var errNotLeader = errors.New("this server is not the leader")

func main() {
	replica := config.Config{ShardID: shard, HeartbeatRTT: 1, ElectionRTT: 10}
	flag.Uint64Var(&replica.ReplicaID, "id", 1, "the number of this server")
	flag.Uint64Var(&replica.CompactionOverhead, "trailing", 20, "the number of entries that stay after a snapshot")
	flag.Uint64Var(&replica.SnapshotEntries, "threshold", 50, "the number of entries between two snapshots")
	flag.BoolVar(&replica.PreVote, "pre-vote", true, "ask for votes before a new term")
	flag.BoolVar(&replica.CheckQuorum, "check-quorum", true, "step down without a majority")
	role := flag.String("join", "", "wait until a cluster adds this server as a voter or a learner")
	flag.Parse()
	// A learner must keep this setting after its promotion.
	replica.IsNonVoting = *role == "learner"
	host, err := start(replica, *role != "")
	if err != nil {
		log.Fatal(err)
	}
	handle("GET /{key}", func(r *http.Request) (any, error) {
		// With a read index, this server has everything that was written before.
		return host.SyncRead(r.Context(), shard, r.PathValue("key"))
	})
	change := func(r *http.Request) (any, error) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		entry, err := json.Marshal(write{r.PathValue("key"), r.URL.Query().Get("old"), string(value)})
		if err != nil {
			return nil, err
		}
		// Nobody repeats a write, so it needs no session.
		result, err := host.SyncPropose(r.Context(), host.GetNoOPSession(shard), entry)
		return result.Value == isSet, err
	}
	handle("PUT /{key}", change)
	handle("DELETE /{key}", change)
	handle("POST /transfer/{id}", func(r *http.Request) (any, error) {
		to, err := strconv.ParseUint(r.PathValue("id"), 10, 64)
		if err != nil {
			return nil, err
		}
		if !leads(host, replica.ReplicaID) {
			return nil, errNotLeader
		}
		// dragonboat does not report how a transfer ends.
		return "requested", host.RequestLeaderTransfer(shard, to)
	})
	handle("POST /snapshot", func(r *http.Request) (any, error) {
		return host.SyncRequestSnapshot(r.Context(), shard, dragonboat.DefaultSnapshotOption)
	})
	handle("POST /load/{key}", func(r *http.Request) (any, error) {
		if !leads(host, replica.ReplicaID) {
			return nil, errNotLeader
		}
		return "proposed", load(host, r.PathValue("key"))
	})
	serveMembers(host)
	log.Fatal(http.ListenAndServe(":7000", nil))
}

// handle answers requests with a result or an error. The status says whether a request can still have an effect.
func handle(pattern string, serve func(*http.Request) (any, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		switch result, err := serve(r.WithContext(ctx)); {
		case err == nil:
			fmt.Fprint(w, result)
		case errors.Is(err, errNotLeader), errors.Is(err, dragonboat.ErrShardNotReady):
			// The request has not reached any log.
			http.Error(w, err.Error(), http.StatusMisdirectedRequest)
		default:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func leads(host *dragonboat.NodeHost, id uint64) bool {
	leader, _, isKnown, err := host.GetLeaderID(shard)
	return err == nil && isKnown && leader == id
}

// load writes a key many times without waiting. So a leader that is cut off gets a long log that others lack.
func load(host *dragonboat.NodeHost, key string) error {
	for range rand.IntN(12) {
		entry, err := json.Marshal(write{Key: key, Value: fmt.Sprint(rand.Uint32())})
		if err != nil {
			return err
		}
		if _, err := host.Propose(host.GetNoOPSession(shard), entry, timeout); err != nil {
			return err
		}
	}
	return nil
}

func address(id uint64) string {
	return fmt.Sprintf("s%d:7001", id)
}

// start joins the cluster, or begins it.
func start(replica config.Config, joins bool) (*dragonboat.NodeHost, error) {
	var founders map[uint64]dragonboat.Target
	if !joins {
		founders = map[uint64]dragonboat.Target{1: address(1), 2: address(2), 3: address(3)}
	}
	// The defaults suit thousands of shards. With little memory and few workers, a server starts sooner.
	logs := config.GetTinyMemLogDBConfig()
	logs.Shards, logs.KVWriteBufferSize = 1, 256<<10
	workers := config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 1, CloseShards: 1}
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir:       folder,
		RaftAddress:       address(replica.ReplicaID),
		RTTMillisecond:    uint64(tick.Milliseconds()),
		RaftEventListener: terms{},
		Expert:            config.ExpertConfig{LogDB: logs, Engine: workers},
	})
	if err != nil {
		return nil, err
	}
	return host, host.StartReplica(founders, joins, newStore, replica)
}

// terms prints the term whenever it or the leader changes. raftbox checks that it never falls.
type terms struct{}

func (terms) LeaderUpdated(info raftio.LeaderInfo) {
	fmt.Println("current term", info.Term)
}
