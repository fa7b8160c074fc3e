// With AsyncStorageWrites, a node of go.etcd.io/raft can lead before its term is on its disk.
// After a crash it leads that term again, and the nodes apply different entries at one index.
//
// Run `go test -v`. It needs no raftbox, no socket, no file and no clock. TestBug fails while the
// library has the bug, and TestControl passes.
package election

import (
	"io"
	"log"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var voters = []uint64{1, 2, 3}

// The nodes send each message at once, as the documentation of Ready.Messages allows.
func TestBug(t *testing.T) {
	campaignTwice(newCluster(t))
}

// The faults are the same, but a vote request waits for the disk of its sender.
func TestControl(t *testing.T) {
	c := newCluster(t)
	c.voteRequestsWaitForDisk = true
	campaignTwice(c)
}

// campaignTwice lets S1 campaign and propose a value, both before and after a crash.
func campaignTwice(c *cluster) {
	// The disk of S1 stalls. S2 and S3 can vote, but only S2 can receive entries.
	c.nodes[1].isDiskStalled = true
	c.drops = func(m *pb.Message) bool { return m.GetTo() == 3 && m.GetType() == pb.MsgApp }
	firstTerm := c.campaignAndPropose(1, "first")

	// The crash loses the stalled writes, so S1 returns in its old term. Now it reaches only S3.
	c.t.Log("S1 crashes and restarts")
	c.start(1, c.nodes[1].disk)
	c.drops = func(m *pb.Message) bool { return m.GetTo() == 2 }
	secondTerm := c.campaignAndPropose(1, "second")
	if secondTerm == 0 {
		c.t.Fatal("S1 did not become the leader after its restart")
	}
	if firstTerm == secondTerm {
		c.t.Errorf("S1 led term %d twice", firstTerm)
	}

	// The network heals, and heartbeats bring S2 up to date.
	c.drops = func(*pb.Message) bool { return false }
	for range 3 {
		c.nodes[1].Tick()
		c.runUntilIdle()
	}
	for _, id := range voters {
		if applied := c.nodes[id].applied; !slices.Equal(applied, []string{"second"}) {
			c.t.Errorf(`S%d applied %q, but the leader committed ["second"]`, id, applied)
		}
	}
}

type node struct {
	*raft.RawNode
	// Only the disk survives a crash.
	disk *raft.MemoryStorage
	// A stalled disk finishes no write before the next crash.
	isDiskStalled bool
	// The values that the state machine has applied, in order.
	applied []string
}

type cluster struct {
	t     *testing.T
	nodes map[uint64]*node
	// drops reports whether the network loses a message.
	drops                   func(*pb.Message) bool
	voteRequestsWaitForDisk bool
}

// newCluster starts three followers in term 1, from a snapshot at index 1.
func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, nodes: map[uint64]*node{}}
	for _, id := range voters {
		metadata := &pb.SnapshotMetadata{
			Index:     new(uint64(1)),
			Term:      new(uint64(1)),
			ConfState: &pb.ConfState{Voters: voters},
		}
		disk := raft.NewMemoryStorage()
		c.must(disk.ApplySnapshot(&pb.Snapshot{Metadata: metadata}))
		c.must(disk.SetHardState(&pb.HardState{Term: metadata.Term, Commit: metadata.Index}))
		c.start(id, disk)
	}
	return c
}

// start starts or restarts a node from its disk.
func (c *cluster) start(id uint64, disk *raft.MemoryStorage) {
	rawNode, err := raft.NewRawNode(&raft.Config{
		ID:                 id,
		Storage:            disk,
		AsyncStorageWrites: true,
		PreVote:            true,
		ElectionTick:       10,
		HeartbeatTick:      1,
		MaxSizePerMsg:      4096,
		MaxInflightMsgs:    16,
		Logger:             &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	c.must(err)
	c.nodes[id] = &node{RawNode: rawNode, disk: disk}
}

// campaignAndPropose returns the term that the node leads, or 0 if it does not win the election.
func (c *cluster) campaignAndPropose(id uint64, value string) uint64 {
	candidate := c.nodes[id]
	c.must(candidate.Campaign())
	c.runUntilIdle()

	status := candidate.BasicStatus()
	c.t.Logf("S%d is in %v in term %d", id, status.RaftState, status.GetTerm())
	if status.RaftState != raft.StateLeader {
		return 0
	}
	c.must(candidate.Propose([]byte(value)))
	c.runUntilIdle()
	return status.GetTerm()
}

// runUntilIdle handles the output of the nodes until none of them has more.
func (c *cluster) runUntilIdle() {
	hasOutput := func(id uint64) bool { return c.nodes[id].HasReady() }
	for slices.ContainsFunc(voters, hasOutput) {
		for _, id := range voters {
			for _, message := range c.nodes[id].Ready().Messages {
				c.route(c.nodes[id], message)
			}
		}
	}
}

// route passes a message to the sender's disk, to its state machine, or to the network.
func (c *cluster) route(sender *node, message *pb.Message) {
	switch {
	case message.GetTo() == raft.LocalAppendThread:
		c.save(sender, message)
	case message.GetTo() == raft.LocalApplyThread:
		c.apply(sender, message)
	case message.GetType() == pb.MsgVote && c.voteRequestsWaitForDisk && sender.isDiskStalled:
		// The request still waits when the node crashes.
	default:
		c.send(message)
	}
}

// save performs a write, and then sends the responses that depend on it.
func (c *cluster) save(n *node, write *pb.Message) {
	if n.isDiskStalled {
		return
	}
	hardState := &pb.HardState{Term: write.Term, Vote: write.Vote, Commit: write.Commit}
	if !raft.IsEmptyHardState(hardState) {
		c.must(n.disk.SetHardState(hardState))
	}
	c.must(n.disk.Append(write.Entries))
	c.send(write.Responses...)
}

// apply records the values of committed entries. The first entry of a leader has no value.
func (c *cluster) apply(n *node, committed *pb.Message) {
	for _, entry := range committed.Entries {
		if len(entry.Data) > 0 {
			c.t.Logf("S%d applies %q at index %d of term %d",
				committed.GetFrom(), entry.Data, entry.GetIndex(), entry.GetTerm())
			n.applied = append(n.applied, string(entry.Data))
		}
	}
	c.send(committed.Responses...)
}

func (c *cluster) send(messages ...*pb.Message) {
	for _, message := range messages {
		if !c.drops(message) {
			c.must(c.nodes[message.GetTo()].Step(message))
		}
	}
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
