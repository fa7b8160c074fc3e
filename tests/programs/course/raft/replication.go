// This file holds log replication and the commit rules, with their planted bugs.

package raft

import "slices"

type AppendEntriesArgs struct {
	Term         int
	LeaderId     int
	PrevLogIndex int
	PrevLogTerm  int
	Entries      []Entry
	LeaderCommit int
}

type AppendEntriesReply struct {
	Term    int
	Success bool
	// After a rejection: the follower's term at PrevLogIndex, and its first index of that term.
	// If its log is too short, these are 0 and the index after its last entry.
	ConflictTerm  int
	ConflictIndex int
}

// AppendEntries handles a leader's entries or heartbeat.
func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	rf.mu.Lock()
	if args.Term < rf.currentTerm && !bug("appends-in-old-term") {
		reply.Term = rf.currentTerm
		if !bug("forgets-unlock") {
			rf.mu.Unlock()
		}
		return
	}
	defer rf.mu.Unlock()
	rf.followLeader(args.Term)
	reply.Term = rf.currentTerm
	unchecked := len(args.Entries) == 0 && bug("heartbeat-skips-check")
	if !unchecked && !rf.hasPrevious(args) {
		reply.ConflictTerm, reply.ConflictIndex = rf.findConflict(args.PrevLogIndex)
		return
	}
	if rf.merge(args.PrevLogIndex+1, args.Entries) && !bug("follower-log-not-saved") {
		rf.persist()
	}
	confirmed := args.PrevLogIndex + len(args.Entries)
	if bug("commit-past-new-entries") {
		confirmed = rf.lastIndex()
	}
	rf.commitTo(min(args.LeaderCommit, confirmed, rf.lastIndex()))
	reply.Success = true
}

// hasPrevious is the consistency check. Entries in the snapshot are committed, so they match.
func (rf *Raft) hasPrevious(args *AppendEntriesArgs) bool {
	if args.PrevLogIndex > rf.lastIndex() {
		return false
	}
	if args.PrevLogIndex < rf.base || bug("no-prev-term-check") {
		return true
	}
	return rf.termAt(args.PrevLogIndex) == args.PrevLogTerm
}

func (rf *Raft) findConflict(index int) (term, first int) {
	if index > rf.lastIndex() {
		return 0, rf.lastIndex() + 1
	}
	term = rf.termAt(index)
	for index > rf.base+1 && rf.termAt(index-1) == term {
		index--
	}
	return term, index
}

// merge stores entries from the index first on, and reports whether the log changed.
func (rf *Raft) merge(first int, entries []Entry) (changed bool) {
	if bug("always-truncates") && rf.base < first && first <= rf.lastIndex() {
		rf.log, changed = rf.log[:first-rf.base], true
	}
	for offset, entry := range entries {
		slot := first + offset - rf.base
		if slot <= 0 || slot < len(rf.log) && rf.log[slot].Term == entry.Term {
			continue
		}
		if slot < len(rf.log) && bug("never-truncates") {
			rf.log[slot] = entry
		} else {
			rf.log = append(rf.log[:slot], entry)
		}
		changed = true
	}
	return changed
}

func (rf *Raft) leaderTick() {
	if bug("no-heartbeats") && rf.ticks > 10*heartbeatTicks {
		return
	}
	for peer := range rf.peers {
		if peer != rf.me && (rf.sendSoon[peer] || rf.ticks%heartbeatTicks == 0) {
			rf.sendSoon[peer] = false
			rf.replicate(peer)
		}
	}
}

// replicate starts one request to a peer.
func (rf *Raft) replicate(peer int) {
	previous := rf.nextIndex[peer] - 1
	if previous < rf.base {
		go rf.sendSnapshot(peer, &InstallSnapshotArgs{rf.currentTerm, rf.me, rf.base, rf.log[0].Term, rf.snapshot})
		return
	}
	entries := rf.log[previous+1-rf.base:]
	go rf.sendEntries(peer, &AppendEntriesArgs{
		Term: rf.currentTerm, LeaderId: rf.me,
		PrevLogIndex: previous, PrevLogTerm: rf.termAt(previous),
		Entries:      slices.Clone(entries[:min(len(entries), maxEntries)]),
		LeaderCommit: rf.commitIndex,
	})
}

func (rf *Raft) sendEntries(peer int, args *AppendEntriesArgs) {
	var reply AppendEntriesReply
	for place := 0; bug("stamps-entries") && place < len(args.Entries); place++ {
		args.Entries[place].Term = args.Term
	}
	lockEarly := bug("lock-during-call")
	if lockEarly {
		rf.mu.Lock()
	}
	ok := rf.peers[peer].Call("Raft.AppendEntries", args, &reply)
	if !lockEarly {
		rf.mu.Lock()
	}
	defer rf.mu.Unlock()
	if !ok {
		return
	}
	rf.observeTerm(reply.Term)
	if rf.role != leader || args.Term != rf.currentTerm && !bug("stale-append-reply") {
		return
	}
	switch {
	case reply.Success && bug("match-from-log-length"):
		rf.acknowledge(peer, rf.lastIndex())
	case reply.Success && bug("match-from-next-index"):
		rf.acknowledge(peer, min(rf.nextIndex[peer]-1+len(args.Entries), rf.lastIndex()))
	case reply.Success:
		rf.acknowledge(peer, args.PrevLogIndex+len(args.Entries))
	case args.PrevLogIndex == rf.nextIndex[peer]-1:
		// The next heartbeat retries.
		rf.nextIndex[peer] = max(1, rf.backUp(args.PrevLogIndex, &reply))
	}
}

// backUp returns the nextIndex for a peer that rejected the entry at the given index.
func (rf *Raft) backUp(rejected int, reply *AppendEntriesReply) int {
	if bug("slow-backup") {
		return rejected
	}
	for index := rejected - 1; index > rf.base; index-- {
		if rf.termAt(index) == reply.ConflictTerm {
			return index + 1
		}
	}
	return reply.ConflictIndex
}

// acknowledge records that a peer's log matches the leader's up to the index.
func (rf *Raft) acknowledge(peer, index int) {
	rf.matchIndex[peer] = max(rf.matchIndex[peer], index)
	if index >= rf.nextIndex[peer] {
		rf.nextIndex[peer] = index + 1
		rf.sendSoon[peer] = index < rf.lastIndex()
	}
	rf.advanceCommit()
}

func (rf *Raft) advanceCommit() {
	matches := slices.Clone(rf.matchIndex)
	matches[rf.me] = rf.lastIndex()
	slices.Sort(matches)
	needed := len(matches)/2 + 1
	if bug("commit-by-minority") {
		needed--
	}
	index := min(matches[len(matches)-needed], rf.lastIndex())
	if index > rf.commitIndex && (rf.termAt(index) == rf.currentTerm || bug("commit-old-term")) {
		rf.commitTo(index)
	}
}
