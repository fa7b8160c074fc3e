// Raftd runs one Raft server for the tester in ../daemons. It exits when the tester disconnects.
//
//	raftd SOCKET ME ENDNAME...
package main

import (
	"log"
	"net"
	"os"
	"strconv"

	"example.com/course/daemons"
	"example.com/course/labrpc"
	"example.com/course/raft"
)

type server struct {
	link      *daemons.Link
	persister raft.Persister
	ready     chan struct{} // Closed when raft and service are set.
	raft      *raft.Raft
	service   *labrpc.Service
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: raftd SOCKET ME ENDNAME...")
	}
	me, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	conn, err := net.Dial("unix", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	s := &server{link: daemons.NewLink(conn), ready: make(chan struct{})}
	go s.run(me, os.Args[3:])
	s.link.Serve(s.handle)
}

// run starts the Raft from its saved state, and reports each applied command to the tester.
func (s *server) run(me int, endnames []string) {
	saved := s.link.Request(daemons.Message{Op: daemons.Restore})
	s.persister.Save(saved.State, saved.Snapshot)
	var peers []*labrpc.ClientEnd
	for _, name := range endnames {
		peers = append(peers, labrpc.MakeRemoteEnd(name, s.forward))
	}
	applyCh := make(chan raft.ApplyMsg)
	s.raft = raft.Make(peers, me, &s.persister, applyCh)
	s.service = labrpc.MakeService(s.raft)
	close(s.ready)
	// This service takes no snapshots, so every message is a command.
	for message := range applyCh {
		s.link.Request(daemons.Message{Op: daemons.Applied, Index: message.CommandIndex, Command: message.Command.(int)})
	}
}

// forward is the transport of this daemon's ends.
func (s *server) forward(endname interface{}, method string, request []byte) ([]byte, bool) {
	reply := s.link.Request(daemons.Message{Op: daemons.Forward, End: endname.(string), Method: method, Data: request})
	return reply.Data, reply.OK
}

func (s *server) handle(request daemons.Message) (reply daemons.Message) {
	<-s.ready
	switch request.Op {
	case daemons.Dispatch:
		reply.Data, reply.OK = s.service.Dispatch(request.Method, request.Data)
	case daemons.Start:
		reply.Index, _, reply.OK = s.raft.Start(request.Command)
	case daemons.Fetch:
		saved := s.persister.Copy()
		reply.State, reply.Snapshot, reply.OK = saved.ReadRaftState(), saved.ReadSnapshot(), true
	}
	return reply
}
