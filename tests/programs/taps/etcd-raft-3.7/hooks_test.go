// Package hooks reaches each hook of the tap in etcd's raft 3.7. One goroutine drives all nodes, so no seed matters.
package hooks

import (
	"log"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type replica struct {
	*raft.RawNode
	storage *raft.MemoryStorage
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func newReplica(id uint64, members *pb.ConfState) replica {
	storage := raft.NewMemoryStorage()
	metadata := &pb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: members}
	check(storage.ApplySnapshot(&pb.Snapshot{Metadata: metadata}))
	check(storage.SetHardState(&pb.HardState{Term: metadata.Term, Commit: metadata.Index}))
	node, err := raft.NewRawNode(&raft.Config{
		ID:              id,
		ElectionTick:    10,
		HeartbeatTick:   1,
		Storage:         storage,
		MaxSizePerMsg:   512,
		MaxInflightMsgs: 8,
		PreVote:         true,
	})
	check(err)
	return replica{node, storage}
}

// settle runs the nodes 1 to len(replicas) until they are idle. It drops the messages to other nodes.
func settle(replicas []replica) {
	for _, sender := range replicas {
		if !sender.HasReady() {
			continue
		}
		ready := sender.Ready()
		if !raft.IsEmptySnap(ready.Snapshot) {
			check(sender.storage.ApplySnapshot(ready.Snapshot))
		}
		check(sender.storage.Append(ready.Entries))
		sender.Advance(ready)
		for _, message := range ready.Messages {
			if receiver := int(message.GetTo()); receiver <= len(replicas) {
				check(replicas[receiver-1].Step(message))
			}
		}
		settle(replicas)
	}
}

func TestLaggingFollowerInstallsSnapshot(t *testing.T) {
	members := &pb.ConfState{Voters: []uint64{1, 2, 3}}
	replicas := []replica{newReplica(1, members), newReplica(2, members), newReplica(3, members)}
	leader := replicas[0]

	// Nodes 1 and 2 commit the leader's empty entry and a command.
	const lastIndex = 3
	check(leader.Campaign())
	settle(replicas[:2])
	check(leader.Propose([]byte("command")))
	settle(replicas[:2])

	// The leader drops these entries before its heartbeat reaches node 3.
	_, err := leader.storage.CreateSnapshot(lastIndex, members, nil)
	check(err)
	check(leader.storage.Compact(lastIndex))
	leader.Tick()
	settle(replicas)

	if applied := replicas[2].BasicStatus().Applied; applied != lastIndex {
		t.Fatalf("node 3 has applied index %d, expected %d", applied, lastIndex)
	}
}
