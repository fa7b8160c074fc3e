// The tap of dragonboat. Its engine saves the data of a node and sends its replies later. A change of the members counts when it is applied.

package raft

import (
	"runtime"
	"sort"
	"strings"

	pb "github.com/lni/dragonboat/v4/raftpb"
)

func (r *raft) raftboxStart() {
	n, l := &r.log.raftbox, r.log
	raftboxReads(true)
	logTerm, err := l.lastTerm()
	raftboxReads(false)
	if err != nil {
		panic(err)
	}
	line := n.start(raftboxNumber(r.shardID), raftboxID(r.replicaID), "dragonboat", r.term, l.inmem.savedTo, logTerm, l.processed)
	n.vote = raftboxID(r.vote)
	line.text("vote", n.vote).text("replies", "queued").text("levers", "snapshot,transfer,stall").report()
	r.raftboxMembers()
	r.raftboxState()
}

func (r *raft) raftboxState() {
	roles := [...]string{follower: "follower", candidate: "candidate", preVoteCandidate: "pre-candidate", leader: "leader", nonVoting: "learner", witness: "follower"}
	r.log.raftbox.saves(r.term, raftboxID(r.vote))
	r.log.raftbox.is(roles[r.state], r.term, raftboxID(r.leaderID))
}

// raftboxCommit waits for the node's own copy. The library counts it at once, and relies on its engine to save it first.
func (l *entryLog) raftboxCommit() {
	l.raftbox.commits(min(l.committed, l.inmem.savedTo))
}

func (r *raft) raftboxMembers() {
	var voters []uint64
	// A walk through a map draws random numbers.
	runtime.RaftboxUnseen(func() {
		for id := range r.votingMembers() {
			voters = append(voters, id)
		}
	})
	sort.Slice(voters, func(one, other int) bool { return voters[one] < voters[other] })
	r.log.raftbox.uses(raftboxIDs(voters), "")
}

// raftboxAppends reports no hash for the entries of a witness, which have no data.
func (l *entryLog) raftboxAppends(entries []pb.Entry) {
	for _, entry := range entries {
		if entry.Type == pb.MetadataEntry {
			l.raftbox.appends(entry.Index, entry.Term).report()
		} else {
			l.raftbox.entry(entry.Index, entry.Term, entry.Type == pb.ConfigChangeEntry, entry.Cmd)
		}
	}
}

func (r *raft) raftboxSends(m *pb.Message) {
	r.raftboxState()
	if m.Type == pb.ReplicateResp && !m.Reject {
		r.log.raftbox.acknowledges(m.Term, m.LogIndex)
	} else if m.Type == pb.RequestVoteResp && !m.Reject {
		r.log.raftbox.votes(m.Term, raftboxID(m.To))
	}
}

func (r *raft) raftboxReceives(m *pb.Message) {
	if m.Type == pb.ReplicateResp && !m.Reject {
		r.log.raftbox.hearsAck(raftboxID(m.From), m.Term, m.LogIndex)
	} else if m.Type == pb.RequestVoteResp && !m.Reject {
		r.log.raftbox.hearsVote(raftboxID(m.From), m.Term)
	}
}

// RaftboxImports reports tools.ImportSnapshot, which replaces the state of a stopped replica.
func RaftboxImports(shardID, replicaID uint64) {
	node := raftboxNode{prefix: raftboxNumber(shardID) + " " + raftboxID(replicaID) + " "}
	// The frames are this function, ImportSnapshot, and its caller.
	_, path, line, _ := runtime.Caller(2)
	file := strings.ReplaceAll(path[strings.LastIndexByte(path, '/')+1:], " ", "%20")
	node.fact("override").text("call", "ImportSnapshot").text("caller", file+":"+raftboxNumber(uint64(line))).report()
}
