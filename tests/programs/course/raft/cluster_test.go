// This file holds the tester: a cluster in one process, with a service that checks applyCh.

package raft

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"slices"
	"sync"
	"testing"
	"time"

	"example.com/course/labrpc"
)

var buffer = flag.Int("buffer", 0, "the number of messages that applyCh can hold")

const (
	patience  = 10 * time.Second // The limit for one election or one agreement.
	testLimit = 120 * time.Second
)

// A server holds the tester's view of one Raft. Only the test's goroutine uses it.
type server struct {
	raft      *Raft // nil after a crash.
	service   *service
	persister *Persister
	endnames  []string
	connected bool
}

// A service is the state machine of one start of a server. The cluster's mu guards it.
type service struct {
	applied []int // The command with index i is at i-1.
	crashed bool
}

type cluster struct {
	t             *testing.T
	net           *labrpc.Network
	servers       []server
	snapshotEvery int // 0 means no snapshots.
	starts        int
	lastCommand   int

	mu     sync.Mutex
	agreed []int // The first command that any server applied at each index.
}

func newCluster(t *testing.T, size, snapshotEvery int) *cluster {
	c := &cluster{t: t, net: labrpc.MakeNetwork(), servers: make([]server, size), snapshotEvery: snapshotEvery}
	// A deadlocked Raft also blocks the test's goroutine, so a timer ends the process.
	watchdog := time.AfterFunc(testLimit, func() { log.Fatalf("%s took longer than %v", t.Name(), testLimit) })
	t.Cleanup(func() {
		watchdog.Stop()
		for id := range c.servers {
			c.crash(id)
		}
		c.net.Cleanup()
	})
	for id := range c.servers {
		c.servers[id].persister = &Persister{}
		c.start(id)
	}
	return c
}

// start boots a server from its persister unless it is running, and connects it.
func (c *cluster) start(id int) {
	s := &c.servers[id]
	if s.raft == nil {
		c.starts++
		s.endnames = nil
		var peers []*labrpc.ClientEnd
		for peer := range c.servers {
			name := fmt.Sprintf("end-%d-%d", c.starts, peer)
			s.endnames = append(s.endnames, name)
			peers = append(peers, c.net.MakeEnd(name))
			c.net.Connect(name, peer)
		}
		s.service = &service{applied: decodeSnapshot(s.persister.ReadSnapshot())}
		applyCh := make(chan ApplyMsg, *buffer)
		s.raft = Make(peers, id, s.persister, applyCh)
		go c.serve(id, s.raft, s.service, applyCh)
		c.net.AddServer(id, labrpc.MakeService(s.raft))
	}
	c.setConnected(id, true)
}

func (c *cluster) startAll() {
	for id := range c.servers {
		c.start(id)
	}
}

func (c *cluster) crash(id int) {
	s := &c.servers[id]
	if s.raft == nil {
		return
	}
	c.setConnected(id, false)
	c.net.DeleteServer(id)
	s.persister = s.persister.Copy()
	s.raft.Kill()
	s.raft = nil
	c.mu.Lock()
	defer c.mu.Unlock()
	s.service.crashed = true
}

// setConnected enables or disables the ends from and to a server.
func (c *cluster) setConnected(id int, connected bool) {
	c.servers[id].connected = connected
	for peer, other := range c.servers {
		enabled := connected && other.connected
		c.net.Enable(c.servers[id].endnames[peer], enabled)
		if peer != id && other.endnames != nil {
			c.net.Enable(other.endnames[id], enabled)
		}
	}
}

func (c *cluster) countConnected() (count int) {
	for _, s := range c.servers {
		if s.connected {
			count++
		}
	}
	return count
}

// serve reads applyCh. It calls Snapshot before it receives the next message.
func (c *cluster) serve(id int, rf *Raft, s *service, applyCh chan ApplyMsg) {
	for message := range applyCh {
		applied, err := c.apply(s, message)
		if err != nil {
			log.Fatalf("apply error: server %d %v", id, err)
		}
		if applied != nil && c.snapshotEvery > 0 && len(applied)%c.snapshotEvery == 0 {
			snapshot, _ := json.Marshal(applied)
			rf.Snapshot(len(applied), snapshot)
		}
	}
}

// apply checks and applies a message. After a command, it returns all applied commands.
func (c *cluster) apply(s *service, message ApplyMsg) ([]int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.crashed {
		return nil, nil
	}
	if message.SnapshotValid {
		index, commands := message.SnapshotIndex, decodeSnapshot(message.Snapshot)
		if index < len(s.applied) {
			return nil, fmt.Errorf("applied a snapshot of index %d after index %d", index, len(s.applied))
		}
		if index > len(c.agreed) || !slices.Equal(commands, c.agreed[:index]) {
			return nil, fmt.Errorf("applied a snapshot of index %d with wrong commands", index)
		}
		s.applied = commands
		return nil, nil
	}
	index := message.CommandIndex
	command, isInt := message.Command.(int)
	if !message.CommandValid || !isInt {
		return nil, fmt.Errorf("applied an invalid message: %+v", message)
	}
	if index != len(s.applied)+1 {
		return nil, fmt.Errorf("applied index %d out of order, expected %d", index, len(s.applied)+1)
	}
	if index > len(c.agreed) {
		c.agreed = append(c.agreed, command)
	}
	if other := c.agreed[index-1]; command != other {
		return nil, fmt.Errorf("applied %d at index %d, but %d was applied there before", command, index, other)
	}
	s.applied = append(s.applied, command)
	return s.applied, nil
}

func decodeSnapshot(snapshot []byte) (commands []int) {
	if len(snapshot) > 0 {
		if err := json.Unmarshal(snapshot, &commands); err != nil {
			log.Fatalf("cannot decode a snapshot: %v", err)
		}
	}
	return commands
}

// leader returns the connected leader with the highest term, or nobody.
func (c *cluster) leader() (found, highest int) {
	c.t.Helper()
	found = nobody
	leaders := map[int]int{}
	for id, s := range c.servers {
		if !s.connected {
			continue
		}
		term, leads := s.raft.GetState()
		if !leads {
			continue
		}
		if other, taken := leaders[term]; taken {
			c.t.Fatalf("servers %d and %d both lead term %d", other, id, term)
		}
		leaders[term] = id
		if term > highest {
			found, highest = id, term
		}
	}
	return found, highest
}

func (c *cluster) awaitLeader() int {
	c.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); {
		sleep(100)
		if id, _ := c.leader(); id != nobody {
			return id
		}
	}
	c.t.Fatal("failed to elect a leader")
	return nobody
}

// submit offers new commands to a server, and does not wait for them.
func (c *cluster) submit(id, count int) {
	for range count {
		c.lastCommand++
		c.servers[id].raft.Start(c.lastCommand)
	}
}

// agree waits until every connected server has applied a new command.
// It submits the command again every 2 s, because a leader can lose it.
func (c *cluster) agree() {
	c.t.Helper()
	c.lastCommand++
	command := c.lastCommand
	var retry time.Time
	for end := time.Now().Add(patience); time.Now().Before(end); sleep(20) {
		if c.appliedByConnected(command) {
			return
		}
		if time.Now().Before(retry) {
			continue
		}
		if id, _ := c.leader(); id != nobody {
			if _, _, accepted := c.servers[id].raft.Start(command); accepted {
				retry = time.Now().Add(2 * time.Second)
			}
		}
	}
	c.t.Fatalf("failed to reach agreement on command %d", command)
}

func (c *cluster) appliedByConnected(command int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.servers {
		if s.connected && !slices.Contains(s.service.applied, command) {
			return false
		}
	}
	return true
}

func sleep(milliseconds int) { time.Sleep(time.Duration(milliseconds) * time.Millisecond) }
