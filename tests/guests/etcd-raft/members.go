// Membership changes.
package main

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// change returns a change that makes some nodes voters and others learners, and removes the rest. If it needs a joint
// configuration, raft leaves that by itself.
func change(nodes [3][]byte) raftpb.ConfChangeV2 {
	change := raftpb.ConfChangeV2{Transition: raftpb.ConfChangeTransitionAuto}
	kinds := [3]raftpb.ConfChangeType{raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode, raftpb.ConfChangeRemoveNode}
	for i, kind := range kinds {
		for _, node := range nodes[i] {
			change.Changes = append(change.Changes, raftpb.ConfChangeSingle{Type: kind, NodeID: uint64(node)})
		}
	}
	return change
}

// leavesVoter reports whether a voter is left after a change. raft panics when it applies one that leaves none.
func leavesVoter(members raftpb.ConfState, nodes [3][]byte) bool {
	stays := func(voter uint64) bool { return !slices.Contains(slices.Concat(nodes[1], nodes[2]), byte(voter)) }
	return len(nodes[0]) > 0 || slices.ContainsFunc(members.Voters, stays)
}

func isVoter(members raftpb.ConfState, node uint64) bool {
	return slices.Contains(members.Voters, node) || slices.Contains(members.VotersOutgoing, node)
}
