// hashicorp/raft saves a vote in two writes: the term, and then the candidate. If the second write fails, the candidate of
// an earlier term seems to hold the vote of the new one. It then gets that vote without a comparison of the logs.
package tornvote

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// store is the stable store of S1. The library uses Set only for the candidate of a vote.
type store struct {
	*raft.InmemStore
	isFull chan struct{}
}

func (s *store) Set(key, value []byte) error {
	select {
	case <-s.isFull:
		return errors.New("the disk is full")
	default:
		return s.InmemStore.Set(key, value)
	}
}

// voter is the server S1. It never campaigns, and its log has one entry of term 1.
type voter struct {
	t     *testing.T
	store *store
	peers *raft.InmemTransport
}

func startVoter(t *testing.T) *voter {
	config := raft.DefaultConfig()
	config.LocalID = "S1"
	config.LogOutput = io.Discard
	config.HeartbeatTimeout = time.Hour
	config.ElectionTimeout = time.Hour

	_, transport := raft.NewInmemTransport("S1")
	_, peers := raft.NewInmemTransport("peers")
	peers.Connect("S1", transport)

	disk := &store{InmemStore: raft.NewInmemStore(), isFull: make(chan struct{}, 1)}
	snapshots := raft.NewInmemSnapshotStore()
	members := []raft.Server{{ID: "S1", Address: "S1"}, {ID: "S2", Address: "S2"}, {ID: "S3", Address: "S3"}}
	if err := raft.BootstrapCluster(config, disk, disk, snapshots, transport, raft.Configuration{Servers: members}); err != nil {
		t.Fatal(err)
	}

	node, err := raft.NewRaft(config, &raft.MockFSM{}, disk, disk, snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Shutdown() })
	return &voter{t: t, store: disk, peers: peers}
}

// grants asks S1 for its vote. The log of the candidate has this number of entries, all of term 1.
func (v *voter) grants(candidate string, term, entries uint64) bool {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate), Addr: []byte(candidate)}
	request := raft.RequestVoteRequest{RPCHeader: header, Term: term, LastLogIndex: entries, LastLogTerm: min(entries, 1)}

	var reply raft.RequestVoteResponse
	if err := v.peers.RequestVote("S1", "S1", &request, &reply); err != nil {
		v.t.Fatal(err)
	}
	return reply.Granted
}

func checkVotes(t *testing.T, secondWriteFails bool) {
	s1 := startVoter(t)
	if !s1.grants("S2", 2, 1) {
		t.Fatal("S2 must get the vote of term 2")
	}

	if secondWriteFails {
		s1.store.isFull <- struct{}{}
	}
	// The log of S3 is as long as that of S1, so S1 tries to save this vote.
	s1.grants("S3", 3, 1)

	if s1.grants("S2", 3, 0) {
		t.Fatal("S1 votes for a candidate whose log is behind its own")
	}
}

func TestBugSecondWriteFails(t *testing.T) { checkVotes(t, true) }

func TestControlBothWritesSucceed(t *testing.T) { checkVotes(t, false) }
