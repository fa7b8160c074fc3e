// This file holds the elections, with their planted bugs.

package raft

import "math/rand"

type RequestVoteArgs struct {
	Term         int
	CandidateId  int
	LastLogIndex int
	LastLogTerm  int
}

type RequestVoteReply struct {
	Term        int
	VoteGranted bool
}

// RequestVote handles a candidate's request for this server's vote.
func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observeTerm(args.Term)
	reply.Term = rf.currentTerm
	if bug("votes-in-old-term") {
		reply.Term = args.Term
	} else if args.Term < rf.currentTerm {
		return
	}
	if rf.votedFor != nobody && rf.votedFor != args.CandidateId && !bug("votes-twice") {
		return
	}
	if !rf.upToDate(args) && !bug("votes-for-any-log") {
		return
	}
	rf.votedFor, reply.VoteGranted = args.CandidateId, true
	rf.resetTimer()
	if !bug("vote-not-saved") {
		rf.persist()
	}
}

// upToDate reports whether the candidate's log is at least as up to date as this server's.
func (rf *Raft) upToDate(args *RequestVoteArgs) bool {
	lastTerm := rf.termAt(rf.lastIndex())
	if args.LastLogTerm == lastTerm || bug("longer-log-wins") {
		return args.LastLogIndex >= rf.lastIndex()
	}
	return args.LastLogTerm > lastTerm
}

func (rf *Raft) resetTimer() {
	rf.ticks, rf.timeout = 0, electionTicks
	if !bug("no-random-timeout") {
		rf.timeout += rand.Intn(electionTicks)
	}
}

func (rf *Raft) startElection() {
	rf.currentTerm++
	rf.role, rf.votedFor, rf.votes = candidate, rf.me, 1
	if bug("own-vote-not-recorded") {
		rf.votedFor = nobody
	}
	rf.persist()
	rf.resetTimer()
	args := &RequestVoteArgs{rf.currentTerm, rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}
	for peer := range rf.peers {
		if peer != rf.me {
			go rf.askForVote(peer, args)
		}
	}
}

func (rf *Raft) askForVote(peer int, args *RequestVoteArgs) {
	var reply RequestVoteReply
	if !rf.peers[peer].Call("Raft.RequestVote", args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observeTerm(reply.Term)
	if rf.role != candidate || !reply.VoteGranted {
		return
	}
	if args.Term != rf.currentTerm && !bug("stale-vote-reply") {
		return
	}
	rf.votes++
	needed := len(rf.peers)/2 + 1
	if bug("elected-by-minority") {
		needed--
	}
	if rf.votes >= needed {
		rf.becomeLeader()
	}
}

func (rf *Raft) becomeLeader() {
	rf.role, rf.ticks = leader, 0
	if bug("leader-clears-vote") {
		rf.votedFor = nobody
	}
	for peer := range rf.peers {
		rf.nextIndex[peer] = rf.lastIndex() + 1
		if !bug("match-not-reset") {
			rf.matchIndex[peer] = 0
		}
	}
	rf.leaderTick()
}

// followLeader handles a request from the leader of a term that is not out of date.
func (rf *Raft) followLeader(term int) {
	rf.observeTerm(term)
	rf.role = follower
	rf.resetTimer()
	if bug("heartbeat-clears-vote") {
		rf.votedFor = nobody
	}
}
