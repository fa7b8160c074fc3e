// The tap of hashicorp/raft. Its stores save at once, and it sends its replies itself. A change of the members counts when it is appended.

package raft

import "runtime"

type raftboxTap struct {
	raftboxNode
	// campaign is the term in which it asks for votes. The library's state is Candidate before that.
	campaign uint64
	// asksPreVotes is false in the versions and the elections that have no pre-vote.
	asksPreVotes bool
	// leaderAlias is the address of the leader of leaderTerm.
	leaderAlias string
	leaderTerm  uint64
	// failed has the entries of the last write that failed. The store can have them nevertheless.
	failed []*Log
	// savingTerms has the term of each running call of setCurrentTerm, and racingTerms those that can replace a higher one.
	savingTerms, racingTerms []uint64
}

// raftboxWord returns an ID or an address as one word without commas.
func raftboxWord(name string) string {
	const digits = "0123456789abcdef"
	var word []byte
	for _, letter := range []byte(name) {
		if letter <= ' ' || letter > '~' || letter == ',' || letter == '%' {
			word = append(word, '%', digits[letter>>4], digits[letter&15])
		} else {
			word = append(word, letter)
		}
	}
	return string(word)
}

func raftboxVoters(configuration Configuration) (list string) {
	for _, server := range configuration.Servers {
		if server.Suffrage == Voter {
			list += "," + raftboxWord(string(server.ID))
		}
	}
	return list
}

// raftboxStart does not know the vote, because the library reads that only when it needs it.
func (r *Raft) raftboxStart() {
	index, term := r.lastLogIndex, r.lastLogTerm
	if index < r.lastSnapshotIndex {
		index, term = r.lastSnapshotIndex, r.lastSnapshotTerm
	}
	line := r.raftbox.start("", raftboxWord(string(r.localID)), "hashicorp", r.currentTerm, index, term, r.lastSnapshotIndex)
	if index == 1 && r.configurations.latestIndex == 1 {
		line = line.text("voters", raftboxVoters(r.configurations.latest))
	}
	line.text("levers", "snapshot,transfer,stall").report()
	r.raftboxMembers()
	r.raftboxRole()
	r.raftbox.commits(r.commitIndex)
}

func (r *Raft) raftboxMembers() {
	r.raftbox.uses(raftboxVoters(r.configurations.latest), "")
}

func (r *Raft) raftboxRole() {
	role, leader := "follower", ""
	if r.state != Candidate {
		r.raftbox.campaign = 0
		r.raftbox.asksPreVotes = false
	}
	if r.state == Leader {
		role = "leader"
	} else if r.state == Candidate && r.raftbox.campaign == r.currentTerm {
		role = "candidate"
	} else if r.raftbox.asksPreVotes {
		role = "pre-candidate"
	} else if r.state != Candidate && r.raftbox.leaderTerm == r.currentTerm {
		leader = r.raftbox.leaderAlias
	}
	r.raftbox.is(role, r.currentTerm, leader)
}

// beginsTerm reports a call of setCurrentTerm, and its race with each call that still saves another term.
func (t *raftboxTap) beginsTerm(term uint64) {
	t.saves(term, "")
	for _, other := range t.savingTerms {
		if other < term {
			t.races(other, term)
		} else if term < other {
			t.races(term, other)
		}
	}
	t.savingTerms = append(t.savingTerms, term)
}

// raftboxAdopts reports a race if a request was current at its arrival, and another goroutine has saved a higher term since.
func (r *Raft) raftboxAdopts(term, termAtArrival uint64) {
	if termAtArrival <= term && term < r.currentTerm {
		r.raftbox.races(term, r.currentTerm)
	}
}

func (t *raftboxTap) races(term, higher uint64) {
	t.racingTerms = append(t.racingTerms, term)
	t.fact("race").number("term", term).number("higher", higher).report()
}

// endsTerm ends the races of a term with the last call that saves it.
func (t *raftboxTap) endsTerm(term uint64) {
	var running, racing []uint64
	calls := 0
	for _, other := range t.savingTerms {
		if other == term {
			calls++
		}
		if other != term || calls > 1 {
			running = append(running, other)
		}
	}
	t.savingTerms = running

	for _, other := range t.racingTerms {
		if other != term || calls > 1 {
			racing = append(racing, other)
		}
	}
	if len(racing) < len(t.racingTerms) {
		t.fact("race-ends").number("term", term).report()
	}
	t.racingTerms = racing
}

// raftboxCampaigns reports the address by which votes name this node. A pre-vote has another type.
func (r *Raft) raftboxCampaigns(asked interface{}) {
	request, is := asked.(*RequestVoteRequest)
	if !is {
		return
	}
	n := &r.raftbox
	n.fact(n.role).number("term", n.roleTerm).text("alias", raftboxWord(string(request.Candidate))).report()
}

func (r *Raft) raftboxEntry(entry *Log) {
	line := r.raftbox.appends(entry.Index, entry.Term)
	switch entry.Type {
	case LogCommand:
		line.reportWithHash(entry.Data)
	case LogConfiguration:
		// DecodeConfiguration takes locks, and can panic.
		var configuration Configuration
		raftboxReads(true)
		_ = decodeMsgPack(entry.Data, &configuration)
		raftboxReads(false)
		line.text("voters", raftboxVoters(configuration)).report()
	case LogAddPeerDeprecated, LogRemovePeerDeprecated:
		line.text("kind", "members").report()
	default:
		line.text("kind", "no-op").report()
	}
}

func (r *Raft) raftboxStoreLogs(entries []*Log) error {
	var added []*Log
	// If the library appends after the entries of a failed write, it has found them in the store.
	for _, entry := range r.raftbox.failed {
		if len(entries) > 0 && r.raftbox.last < entry.Index && entry.Index < entries[0].Index {
			added = append(added, entry)
		}
	}
	for _, entry := range entries {
		// The store keeps entries that a snapshot covers, and can get them again.
		if entry.Index > r.lastSnapshotIndex {
			added = append(added, entry)
		}
	}
	for _, entry := range added {
		r.raftboxEntry(entry)
	}
	err := r.logs.StoreLogs(entries)
	if err != nil && len(added) > 0 {
		r.raftbox.failed = added
		r.raftbox.truncates(added[0].Index)
	}
	return err
}

// raftboxDeleteRange reports only the entries after the snapshot.
func (r *Raft) raftboxDeleteRange(first, last uint64) error {
	store := r.logs
	err := store.DeleteRange(first, last)
	if first <= r.lastSnapshotIndex {
		first = r.lastSnapshotIndex + 1
	}
	if err == nil && first <= last {
		r.raftbox.truncates(first)
	}
	return err
}

func (r *Raft) raftboxInstalled(index, term uint64) {
	if r.raftbox.last < index {
		r.raftbox.last = index
	}
	r.raftbox.fact("install").number("index", index).number("term", term).text("saved", "true").report()
}

func (r *Raft) raftboxApplies(entries ...*Log) {
	for _, entry := range entries {
		if entry.Type == LogCommand {
			r.raftbox.fact("apply").number("index", entry.Index).reportWithHash(entry.Data)
		}
	}
}

// raftboxAcknowledged returns the term and the index that a reply confirms, or zeros.
func raftboxAcknowledged(request, reply interface{}) (term, index uint64) {
	switch a := reply.(type) {
	case AppendEntriesResponse:
		return raftboxAcknowledged(request, &a)
	case InstallSnapshotResponse:
		return raftboxAcknowledged(request, &a)
	}
	switch q := request.(type) {
	case AppendEntriesRequest:
		return raftboxAcknowledged(&q, reply)
	case InstallSnapshotRequest:
		return raftboxAcknowledged(&q, reply)
	case *AppendEntriesRequest:
		if a, is := reply.(*AppendEntriesResponse); is && a.Success && len(q.Entries) > 0 {
			return q.Term, q.Entries[len(q.Entries)-1].Index
		}
	case *InstallSnapshotRequest:
		if a, is := reply.(*InstallSnapshotResponse); is && a.Success {
			return q.Term, q.LastLogIndex
		}
	}
	return 0, 0
}

func (r *Raft) raftboxResponds(request, reply interface{}, err error) {
	if err != nil {
		return
	}
	if q, is := request.(*RequestVoteRequest); is && reply.(*RequestVoteResponse).Granted {
		r.raftbox.votes(q.Term, raftboxWord(string(q.Candidate)))
	} else if q, is := request.(*AppendEntriesRequest); is && q.Term == r.currentTerm && q.Term != r.raftbox.leaderTerm {
		r.raftbox.leaderAlias, r.raftbox.leaderTerm = raftboxWord(string(q.Leader)), q.Term
		r.raftboxRole()
	}
	r.raftbox.acknowledges(raftboxAcknowledged(request, reply))
}

func (r *Raft) raftboxHears(from *followerReplication, request, reply interface{}) {
	if term, index := raftboxAcknowledged(request, reply); index > 0 {
		r.raftbox.hearsAck(raftboxWord(string(from.peer.ID)), term, index)
	}
}

// setCommitIndex hides the method of the embedded raftState.
func (r *Raft) setCommitIndex(index uint64) {
	r.raftState.setCommitIndex(index)
	r.raftbox.commits(index)
}

// raftboxRecovers reports RecoverCluster, which runs without a node. So it reports no start.
func raftboxRecovers(id ServerID) {
	n := raftboxNode{prefix: "? " + raftboxWord(string(id)) + " "}
	n.fact("override").text("call", "RecoverCluster").text("caller", raftboxCaller(2)).report()
}

// raftboxRestoreCaller is the line of the last call of Restore. The node's own goroutine does the work of that call.
var raftboxRestoreCaller = "?"

// raftboxCaller returns the file and the line of a frame. With 0, that is the frame of its own caller.
func raftboxCaller(skip int) string {
	_, path, line, _ := runtime.Caller(skip + 1)
	start := len(path)
	for start > 0 && path[start-1] != '/' {
		start--
	}
	return raftboxWord(path[start:]) + ":" + raftboxNumber(uint64(line))
}
