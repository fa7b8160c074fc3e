// A node on etcd's raft library, with the loop that each user of it writes. It keeps its state in memory, and appends it to a file.
// It never reads that file, so it is only for runs without crashes.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

var (
	me   = flag.Uint64("id", 1, "the number of this server")
	loop = flag.String("loop", "right", "right, send-first, no-sync, no-file, or async for AsyncStorageWrites")
	ctx  = context.Background()
)

func get[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

type server struct {
	node    raft.Node
	memory  *raft.MemoryStorage
	file    *os.File
	deliver func(*pb.Message)
}

func start(id uint64, deliver func(*pb.Message)) *server {
	s := &server{memory: raft.NewMemoryStorage(), deliver: deliver}
	config := raft.Config{ID: id, ElectionTick: 3 * int(id), HeartbeatTick: 1, Storage: s.memory, MaxSizePerMsg: 512, MaxInflightMsgs: 16}
	config.AsyncStorageWrites = *loop == "async"
	s.node = raft.StartNode(&config, []raft.Peer{{ID: 1}, {ID: 2}, {ID: 3}})
	go func() {
		for range time.Tick(50 * time.Millisecond) {
			s.node.Tick()
			go s.node.Propose(ctx, []byte(time.Now().String()))
		}
	}()
	return s
}

func (s *server) save(state *pb.HardState, entries []*pb.Entry) {
	get(0, s.memory.Append(entries))
	if s.file == nil {
		return
	}
	get(fmt.Fprintln(s.file, state, entries))
	if *loop != "no-sync" {
		get(0, s.file.Sync())
	}
}

func (s *server) send(messages []*pb.Message) {
	for _, message := range messages {
		s.deliver(message)
	}
}

func (s *server) apply(entries []*pb.Entry) {
	for _, entry := range entries {
		if change := new(pb.ConfChange); entry.GetType() == pb.EntryConfChange && proto.Unmarshal(entry.Data, change) == nil {
			s.node.ApplyConfChange(change)
		}
	}
}

func (s *server) run() {
	for ready := range s.node.Ready() {
		if *loop == "send-first" {
			s.send(ready.Messages)
			s.save(ready.HardState, ready.Entries)
		} else {
			s.save(ready.HardState, ready.Entries)
			s.send(ready.Messages)
		}
		s.apply(ready.CommittedEntries)
		s.node.Advance()
	}
}

// runAsync follows the documentation of AsyncStorageWrites.
func (s *server) runAsync() {
	appends := make(chan *pb.Message, 4096)
	go func() {
		for m := range appends {
			s.save(&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}, m.Entries)
			s.send(m.Responses)
		}
	}()
	for ready := range s.node.Ready() {
		for _, m := range ready.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				appends <- m
			case raft.LocalApplyThread:
				s.apply(m.Entries)
				s.send(m.Responses)
			default:
				s.deliver(m)
			}
		}
	}
}

func main() {
	flag.Parse()
	socket := get(net.ListenPacket("udp", ":7001"))
	var s *server
	s = start(*me, func(m *pb.Message) {
		if m.GetTo() == *me {
			go s.node.Step(ctx, m)
		} else {
			_, _ = socket.WriteTo(get(proto.Marshal(m)), get(net.ResolveUDPAddr("udp", fmt.Sprintf("s%d:7001", m.GetTo()))))
		}
	})
	if *loop != "no-file" {
		s.file = get(os.Create("raft.log"))
	}
	// A daemon can close its input. Its syncs must still wait for the disk.
	get(0, os.Stdin.Close())
	if *loop == "async" {
		go s.runAsync()
	} else {
		go s.run()
	}
	for buffer := make([]byte, 4096); ; {
		m := new(pb.Message)
		if size, _, err := socket.ReadFrom(buffer); err == nil && proto.Unmarshal(buffer[:size], m) == nil {
			_ = s.node.Step(ctx, m)
		}
	}
}
