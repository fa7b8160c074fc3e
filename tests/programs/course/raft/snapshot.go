// This file holds log compaction and the transfer of snapshots, with their planted bugs.

package raft

type InstallSnapshotArgs struct {
	Term              int
	LeaderId          int
	LastIncludedIndex int
	LastIncludedTerm  int
	Data              []byte
}

type InstallSnapshotReply struct {
	Term int
}

// Snapshot replaces the log up to an applied index with the service's snapshot.
func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index <= rf.base {
		return
	}
	term := rf.termAt(index)
	if bug("snapshot-loses-term") {
		term = 0
	}
	rf.compact(index, term, rf.log[index+1-rf.base:], snapshot)
	rf.persist()
}

// InstallSnapshot handles a leader's snapshot.
func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *InstallSnapshotReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	reply.Term = max(rf.currentTerm, args.Term)
	if args.Term < rf.currentTerm {
		return
	}
	rf.followLeader(args.Term)
	index := args.LastIncludedIndex
	if index <= rf.commitIndex && !bug("installs-old-snapshot") {
		return
	}
	var rest []Entry
	matches := rf.base <= index && index <= rf.lastIndex() && rf.termAt(index) == args.LastIncludedTerm
	if matches && !bug("snapshot-drops-log") {
		rest = rf.log[index+1-rf.base:]
	}
	rf.compact(index, args.LastIncludedTerm, rest, args.Data)
	if !bug("snapshot-not-saved") {
		rf.persist()
	}
	rf.commitIndex, rf.snapshotPending = index, true
	if bug("snapshot-in-goroutine") {
		go rf.deliver([]ApplyMsg{rf.takeSnapshot()})
	}
	rf.applyCond.Signal()
}

// compact sets the snapshot, and the entries that follow it.
func (rf *Raft) compact(index, term int, rest []Entry, snapshot []byte) {
	rf.log = append([]Entry{{Term: term}}, rest...)
	rf.base, rf.snapshot = index, snapshot
}

// takeSnapshot returns the snapshot as a message for the service, and counts it as applied.
func (rf *Raft) takeSnapshot() ApplyMsg {
	rf.lastApplied, rf.snapshotPending = rf.base, false
	return ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotTerm: rf.log[0].Term, SnapshotIndex: rf.base}
}

func (rf *Raft) sendSnapshot(peer int, args *InstallSnapshotArgs) {
	var reply InstallSnapshotReply
	if !rf.peers[peer].Call("Raft.InstallSnapshot", args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observeTerm(reply.Term)
	if rf.role == leader && args.Term == rf.currentTerm {
		rf.acknowledge(peer, args.LastIncludedIndex)
	}
}
