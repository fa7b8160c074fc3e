// This server tests the tap of etcd's raft 3.6. Each switch selects one legal use of the library, or one bug.
// It needs no client, because the leader proposes commands itself.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var machine = flag.Uint64("id", 1, "the number of this server, from 1 to 3")

// disk.go and state.go have more switches.
var (
	usePreVote     = newSwitch("pre-vote")       // Elections use PreVote and CheckQuorum.
	useSharedIDs   = newSwitch("shared-ids")     // A second group also has the IDs 1 to 3.
	useSeparateIDs = newSwitch("separate-ids")   // A second group has the IDs 11 to 13.
	bugSendFirst   = newSwitch("bug-send-first") // The server sends its messages before it saves its state.
)

// replica is this server's node of one Raft group.
type replica struct {
	node      *raft.RawNode
	storage   *raft.MemoryStorage
	hardState pb.HardState
	members   *pb.ConfState
	file      *stateFile
	socket    *net.UDPConn
	port      int
}

func main() {
	parseFlags()
	if *useSharedIDs {
		go newReplica(7001, []uint64{1, 2, 3}).run()
	}
	if *useSeparateIDs {
		go newReplica(7002, []uint64{11, 12, 13}).run()
	}
	newReplica(7000, []uint64{1, 2, 3}).run()
}

// newReplica opens the group that uses a port. The last digit of a voter's ID is the number of its server.
func newReplica(port int, voters []uint64) *replica {
	id := voters[*machine-1]
	file, state := loadState(fmt.Sprint("state-", port), id, voters)
	storage := raft.NewMemoryStorage()
	check(storage.ApplySnapshot(state.Snapshot))
	check(storage.SetHardState(state.HardState))
	check(storage.Append(state.Entries))

	node, err := raft.NewRawNode(&raft.Config{
		ID:              id,
		ElectionTick:    5,
		HeartbeatTick:   1,
		Storage:         storage,
		MaxSizePerMsg:   200,
		MaxInflightMsgs: 8,
		PreVote:         *usePreVote,
		CheckQuorum:     *usePreVote,
		Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	check(err)
	socket, err := net.ListenUDP("udp", &net.UDPAddr{Port: port})
	check(err)
	return &replica{
		node:      node,
		storage:   storage,
		hardState: state.HardState,
		members:   &state.Snapshot.Metadata.ConfState,
		file:      file,
		socket:    socket,
		port:      port,
	}
}

// run ignores rejected messages and proposals, because Raft tolerates their loss.
func (r *replica) run() {
	inbox := make(chan pb.Message, 512)
	go r.receive(inbox)
	ticks := time.Tick(40 * time.Millisecond)
	for {
		select {
		case message := <-inbox:
			_ = r.node.Step(message)
		case now := <-ticks:
			r.node.Tick()
			if r.node.BasicStatus().RaftState == raft.StateLeader {
				_ = r.node.Propose(fmt.Append(nil, *machine, now.Nanosecond()))
			}
		}
		for r.node.HasReady() {
			r.handleReady(r.node.Ready())
		}
	}
}

func (r *replica) handleReady(ready raft.Ready) {
	if *bugSendFirst {
		r.send(ready.Messages)
		r.save(ready)
	} else {
		r.save(ready)
		r.send(ready.Messages)
	}
	for _, entry := range ready.CommittedEntries {
		r.apply(entry)
	}
	r.node.Advance(ready)

	// UDP does not report a lost snapshot. After this call, the leader probes the follower again.
	for _, message := range ready.Messages {
		if message.Type == pb.MsgSnap {
			r.node.ReportSnapshot(message.To, raft.SnapshotFinish)
		}
	}
}

func (r *replica) save(ready raft.Ready) {
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
	if hasSnapshot {
		check(r.storage.ApplySnapshot(ready.Snapshot))
		r.members = &ready.Snapshot.Metadata.ConfState
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		r.hardState = ready.HardState
	}
	check(r.storage.Append(ready.Entries))
	if !ready.MustSync && !hasSnapshot {
		return
	}

	snapshot, err := r.storage.Snapshot()
	check(err)
	lastIndex, err := r.storage.LastIndex()
	check(err)
	state := savedState{HardState: r.hardState, Snapshot: snapshot}
	if lastIndex > snapshot.Metadata.Index {
		state.Entries, err = r.storage.Entries(snapshot.Metadata.Index+1, lastIndex+1, math.MaxUint64)
		check(err)
	}
	r.file.save(state)
}

func (r *replica) apply(entry pb.Entry) {
	if entry.Type == pb.EntryConfChange {
		var change pb.ConfChange
		check(change.Unmarshal(entry.Data))
		r.members = r.node.ApplyConfChange(change)
	}
	// Logs are short, so a lagging follower needs a snapshot.
	if entry.Index%8 == 0 {
		_, err := r.storage.CreateSnapshot(entry.Index, r.members, nil)
		check(err)
		check(r.storage.Compact(entry.Index - 1))
	}
}

func (r *replica) send(messages []pb.Message) {
	for _, message := range messages {
		packet, err := message.Marshal()
		check(err)
		_, _ = r.socket.WriteToUDP(packet, &net.UDPAddr{IP: net.IPv4(10, 0, 0, byte(message.To%10)), Port: r.port})
	}
}

func (r *replica) receive(inbox chan<- pb.Message) {
	packet := make([]byte, 1<<16)
	for {
		var message pb.Message
		if size, err := r.socket.Read(packet); err == nil && message.Unmarshal(packet[:size]) == nil {
			inbox <- message
		}
	}
}
