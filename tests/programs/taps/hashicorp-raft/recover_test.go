package main

import (
	"testing"

	"github.com/hashicorp/raft"
)

// TestRecoverCluster removes a lost voter before any node has started. The survivor must then commit alone.
func TestRecoverCluster(t *testing.T) {
	config := nodeConfig()
	store := raft.NewInmemStore()
	snapshots := raft.NewInmemSnapshotStore()
	_, transport := raft.NewInmemTransport(server(1).Address)
	check(raft.BootstrapCluster(config, store, store, snapshots, transport, voters(1, 2)))
	check(raft.RecoverCluster(config, emptyFSM{}, store, store, snapshots, transport, voters(1)))

	node, err := raft.NewRaft(config, emptyFSM{}, store, store, snapshots, transport)
	check(err)
	<-node.LeaderCh()
	if err := node.Apply(nil, 0).Error(); err != nil {
		t.Fatal(err)
	}
}
