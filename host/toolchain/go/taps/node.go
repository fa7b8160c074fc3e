// The part that all taps share. It reports the facts of one Raft node, as docs/reference/taps.md describes them.
//
// A tap must not change a run. So it takes no lock, reads no clock, and uses neither maps nor fmt. Only one goroutine runs at a time.

package raft

import "strconv"

// raftboxFact reports a fact. Unless dataSize is negative, the host adds the hash of the data.
//
//go:wasmimport raftbox fact
//go:noescape
func raftboxFact(text *byte, size uint32, data *byte, dataSize int32)

// raftboxReads switches interruptions off and on, around a read that the library itself does not make.
//
//go:wasmimport raftbox tap_reads
func raftboxReads(begins bool)

// raftboxNodes counts the nodes of this process whose library knows no groups.
var raftboxNodes uint64

// raftboxNode is the last reported state of a node. The node reports nothing before its start.
type raftboxNode struct {
	prefix, role, leader, vote, members string
	term, roleTerm, last, commit        uint64
}

// raftboxLine is a fact under construction. It is nil before the start.
type raftboxLine []byte

func raftboxNumber(number uint64) string {
	return strconv.FormatUint(number, 10)
}

// raftboxID returns the ID of a node. 0 stands for none.
func raftboxID(id uint64) string {
	if id == 0 {
		return ""
	}
	return raftboxNumber(id)
}

func raftboxIDs(ids []uint64) (list string) {
	for _, id := range ids {
		list += "," + raftboxNumber(id)
	}
	return list
}

func (l raftboxLine) text(key, value string) raftboxLine {
	if l == nil {
		return nil
	}
	return append(append(append(append(l, ' '), key...), '='), value...)
}

func (l raftboxLine) number(key string, value uint64) raftboxLine {
	return l.text(key, raftboxNumber(value))
}

func (l raftboxLine) report() {
	if l != nil {
		raftboxFact(&l[0], uint32(len(l)), nil, -1)
	}
}

func (l raftboxLine) reportWithHash(data []byte) {
	if l != nil && len(data) == 0 {
		raftboxFact(&l[0], uint32(len(l)), nil, 0)
	} else if l != nil {
		raftboxFact(&l[0], uint32(len(l)), &data[0], int32(len(data)))
	}
}

func (n *raftboxNode) fact(kind string) raftboxLine {
	if n.prefix == "" {
		return nil
	}
	return append(append(make(raftboxLine, 0, 96), n.prefix...), kind...)
}

// start begins the first fact. An empty group is unknown.
func (n *raftboxNode) start(group, id, library string, term, index, logTerm, snapshot uint64) raftboxLine {
	if group == "" {
		raftboxNodes++
		group = "?" + raftboxNumber(raftboxNodes)
	}
	*n = raftboxNode{prefix: group + " " + id + " ", term: term, last: index}
	return n.fact("start").text("tap", library).number("term", term).number("index", index).number("log-term", logTerm).number("snapshot", snapshot)
}

// saves reports a new term or vote.
func (n *raftboxNode) saves(term uint64, vote string) {
	if term != n.term || vote != n.vote {
		n.term, n.vote = term, vote
		n.fact("term").number("term", term).text("vote", vote).report()
	}
}

// is reports a new role, term or leader.
func (n *raftboxNode) is(role string, term uint64, leader string) {
	if role != n.role || term != n.roleTerm || leader != n.leader {
		n.role, n.roleTerm, n.leader = role, term, leader
		n.fact(role).number("term", term).text("leader", leader).report()
	}
}

func (n *raftboxNode) uses(voters, outgoing string) {
	if members := voters + " " + outgoing; members != n.members {
		n.members = members
		n.fact("members").text("voters", voters).text("outgoing", outgoing).report()
	}
}

func (n *raftboxNode) truncates(from uint64) {
	if from <= n.last {
		n.last = from - 1
		n.fact("truncate").number("from", from).report()
	}
}

// appends begins the fact about an entry, which replaces those from its index on.
func (n *raftboxNode) appends(index, term uint64) raftboxLine {
	n.truncates(index)
	n.last = index
	return n.fact("append").number("index", index).number("term", term)
}

// entry reports a command, or a change of the members that counts when it is applied. Founders can list the first members in any order.
func (n *raftboxNode) entry(index, term uint64, isChange bool, data []byte) {
	if isChange {
		n.appends(index, term).text("kind", "members").report()
	} else {
		n.appends(index, term).reportWithHash(data)
	}
}

// replaces reports a snapshot that takes the place of the whole log.
func (n *raftboxNode) replaces(index, term uint64) {
	n.last = index
	n.fact("install").number("index", index).number("term", term).report()
}

func (n *raftboxNode) commits(index uint64) {
	if index != n.commit {
		n.commit = index
		n.fact("commit").number("index", index).report()
	}
}

func (n *raftboxNode) votes(term uint64, candidate string) {
	n.fact("vote").number("term", term).text("for", candidate).report()
}

func (n *raftboxNode) acknowledges(term, index uint64) {
	if index > 0 {
		n.fact("ack").number("term", term).number("index", index).report()
	}
}

func (n *raftboxNode) hearsVote(from string, term uint64) {
	n.fact("heard").text("from", from).number("term", term).report()
}

func (n *raftboxNode) hearsAck(from string, term, index uint64) {
	if index > 0 {
		n.fact("heard").text("from", from).number("term", term).number("index", index).report()
	}
}
