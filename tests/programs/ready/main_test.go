package main

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// cluster runs three nodes in this process, whose network can change each message.
func cluster(change func(*pb.Message)) {
	var servers [4]*server
	for id := uint64(1); id <= 3; id++ {
		servers[id] = start(id, func(m *pb.Message) {
			m = proto.CloneOf(m)
			change(m)
			go servers[m.GetTo()].node.Step(ctx, m)
		})
	}
	for _, s := range servers[1:] {
		go s.run()
	}
	time.Sleep(time.Second)
}

func TestRight(*testing.T) {
	cluster(func(*pb.Message) {})
}

func TestChangedEntries(*testing.T) {
	cluster(func(m *pb.Message) {
		if m.GetType() == pb.MsgApp && len(m.Entries) > 0 {
			m.Entries[0].Data = []byte("changed")
		}
	})
}

// Both clusters have the same IDs.
func TestTwoClusters(*testing.T) {
	cluster(func(*pb.Message) {})
	cluster(func(*pb.Message) {})
}
