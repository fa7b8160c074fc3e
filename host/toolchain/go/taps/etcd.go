// The tap of etcd's raft. The program saves its data and sends its replies. A change of the members counts when it is applied.

package raft

import (
	"reflect"
	"strconv"
)

type raftboxTap struct {
	raftboxNode
	// The library learns these before it has its term.
	snapshot         uint64
	voters, outgoing string
	levers           raftboxLevers
}

// raftboxStart gets and returns the term of the last entry, which the library has just read.
func (r *raft) raftboxStart(logTerm uint64) uint64 {
	n := &r.raftLog.raftbox
	line := n.start("", raftboxID(r.id), "etcd", r.Term, r.raftLog.unstable.offset-1, logTerm, n.snapshot)
	n.vote = raftboxID(r.Vote)
	if r.raftLog.raftboxEndsWithCommittedChange() {
		line = line.text("committed-change", "true")
	}
	line.text("vote", n.vote).text("replies", "queued").text("levers", "transfer").report()
	n.uses(n.voters, n.outgoing)
	r.raftboxState()
	return logTerm
}

// raftboxEndsWithCommittedChange lets the host recognise a rescue: etcd's --force-new-cluster writes such entries before the start.
func (l *raftLog) raftboxEndsWithCommittedChange() bool {
	last := l.unstable.offset - 1
	if l.committed != last || last <= l.raftbox.snapshot {
		return false
	}

	raftboxReads(true)
	entries, err := l.storage.Entries(last, last+1, noLimit)
	raftboxReads(false)
	return err == nil && len(entries) == 1 && raftboxIsChange(entries[0].Type)
}

// raftboxIsChange takes the type of an entry, which is a pointer in 3.7 and a number before. A command has the type 0.
func raftboxIsChange(entryType interface{}) bool {
	value := reflect.Indirect(reflect.ValueOf(entryType))
	return value.IsValid() && value.Int() != 0
}

func (r *raft) raftboxState() {
	roles := [...]string{StateFollower: "follower", StateCandidate: "candidate", StateLeader: "leader", StatePreCandidate: "pre-candidate"}
	n := &r.raftLog.raftbox
	n.saves(r.Term, raftboxID(r.Vote))
	n.is(roles[r.state], r.Term, raftboxID(r.lead))
	r.raftLog.raftboxCommit()
}

// raftboxCommit waits for the node's own copy in 3.5. That version counts it at once, and relies on the program to save it first.
func (l *raftLog) raftboxCommit() {
	if raftboxCountsUnsaved && l.committed >= l.unstable.offset {
		l.raftbox.commits(l.unstable.offset - 1)
	} else {
		l.raftbox.commits(l.committed)
	}
}

func (r *raft) raftboxMembers(voters, outgoing []uint64) {
	n := &r.raftLog.raftbox
	n.voters, n.outgoing = raftboxIDs(voters), raftboxIDs(outgoing)
	r.raftLog.raftboxCommit()
	n.uses(n.voters, n.outgoing)
}

func (r *raft) raftboxSends(isAck, isVote, rejects bool, to, term, index uint64) {
	n := &r.raftLog.raftbox
	r.raftboxState()
	if isAck && !rejects && to != r.id {
		n.acknowledges(term, index)
	} else if isVote && !rejects && to != r.id {
		n.saves(term, raftboxID(to))
		n.votes(term, raftboxID(to))
	}
}

func (r *raft) raftboxReceives(isAck, isVote, rejects bool, from, term, index uint64) {
	if isAck && !rejects && from != r.id {
		r.raftLog.raftbox.hearsAck(raftboxID(from), term, index)
	} else if isVote && !rejects && from != r.id {
		r.raftLog.raftbox.hearsVote(raftboxID(from), term)
	}
}

// raftboxPerformsLevers runs at a tick, where the program may call the node. Snapshots and applying belong to the program.
func (rn *RawNode) raftboxPerformsLevers() {
	levers := &rn.raft.raftLog.raftbox.levers
	for lever, ok := levers.next(); ok; lever, ok = levers.next() {
		successor, err := strconv.ParseUint(lever.successor, 10, 64)
		if lever.kind == raftboxTransfer && err == nil && rn.raft.state == StateLeader {
			// The library ignores a transfer to a learner or a stranger, and one that is under way.
			earlier := rn.raft.leadTransferee
			rn.TransferLeader(successor)
			if earlier != successor && rn.raft.leadTransferee == successor {
				lever.performed()
			}
		}
	}
}
