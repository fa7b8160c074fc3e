// The requests of clients. The crate raftbox-abi describes their form.
package main

import (
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// What a client asks for.
const (
	askRegister byte = iota
	askGet
	askPut
	askDelete
	askCompareAndSet
	askAppend
	askIncrement
	askTransfer
	askMembers
	askCompact
	askRead
)

const (
	replyOK byte = iota
	replyRedirect
	replyRefused
	replyExpired
)

const (
	outcomeDone byte = iota
	outcomeSession
	outcomeValue
	outcomeSwapped
	outcomeLength
	outcomeNumber
	outcomeUndefined
)

const (
	reasonLogFull   byte = 1
	reasonMalformed byte = 2
	reasonStale     byte = 3
	reasonNoVoter   byte = 4
	reasonMembers   byte = 5
)

type request struct {
	session, sequence uint64
	what, mode        byte
	key, value, old   []byte
	hasOld            bool
	by                int64
	to                uint32
	members           [3][]byte
	malformed         bool
}

func decodeRequest(body []byte) request {
	r := reader{in: body}
	q := request{session: r.u64(), sequence: r.u64(), what: r.u8()}
	switch q.what {
	case askRegister, askCompact:
	case askTransfer:
		q.to = r.u32()
	case askMembers:
		q.members = [3][]byte{r.bytes(), r.bytes(), r.bytes()}
	case askRead:
		q.mode, q.key = r.u8(), r.bytes()
	default:
		q.key = r.bytes()
	}
	switch q.what {
	case askPut, askAppend:
		q.value = r.bytes()
	case askIncrement:
		q.by = int64(r.u64())
	case askCompareAndSet:
		if q.hasOld = r.u8() == 1; q.hasOld {
			q.old = r.bytes()
		}
		q.value = r.bytes()
	}
	q.malformed = r.short || len(r.in) > 0 || q.what > askRead
	return q
}

// waiting is an operation of a client that waits for an answer.
type waiting struct {
	client    uint32
	operation uint64
}

func (w waiting) reply(body []byte) {
	at, length := place(body)
	hostReply(w.client, w.operation, at, length)
}

func (w waiting) redirect(leader uint64) {
	w.reply(order.AppendUint32([]byte{replyRedirect}, uint32(leader)))
}

// proposal waits until its entry is applied.
type proposal struct {
	waiting
	term uint64
}

// read waits for its read index, and then until that is applied.
type read struct {
	waiting
	key, context []byte
	term, index  uint64
	found        bool
}

// request handles the request of a client.
func (n *node) request(from waiting, body []byte) {
	request, status := decodeRequest(body), n.raft.BasicStatus()
	switch {
	case request.malformed:
		from.reply([]byte{replyRefused, reasonMalformed})
	case request.what == askCompact:
		n.snapshot()
		from.reply([]byte{replyOK, outcomeDone})
	case request.what == askRead && uint64(request.mode) == readLocally:
		note(noteRead, uint64(from.client), from.operation, readLocally, n.machine.index)
		from.reply(n.machine.value(request.key))
	case request.what == askRead && status.Lead != raft.None:
		// raft ignores a read whose context it knows already. So contexts are unique among all nodes and their restarts.
		n.reads++
		context := putU64(nil, n.boot, n.reads)
		// A client has one open request, so this replaces an earlier read.
		n.reading[from.client] = &read{waiting: from, key: request.key, context: context, term: status.Term}
		n.raft.ReadIndex(context)
	case status.RaftState != raft.StateLeader:
		from.redirect(status.Lead)
	case request.what == askTransfer && !isVoter(n.members, uint64(request.to)):
		from.reply([]byte{replyRefused, reasonNoVoter})
	case request.what == askTransfer:
		n.raft.TransferLeader(uint64(request.to))
		from.reply([]byte{replyOK, outcomeDone})
	case request.what == askMembers && !leavesVoter(n.members, request.members):
		from.reply([]byte{replyRefused, reasonMembers})
	case request.what == askMembers:
		n.proposed(from, n.raft.ProposeConfChange(change(request.members)))
	default:
		n.proposed(from, n.raft.Propose(body))
	}
}

// proposed remembers who waits for the newest entry, which raft has not handed out yet. raft drops proposals while it hands over to another node, and while
// too many bytes are not committed.
func (n *node) proposed(from waiting, err error) {
	status := n.raft.BasicStatus()
	switch {
	case err == nil:
		n.proposals[n.noted.last+1] = proposal{from, status.Term}
	case status.LeadTransferee != raft.None:
		from.redirect(raft.None)
	default:
		from.reply([]byte{replyRefused, reasonLogFull})
	}
}

// answer replies to the client whose entry was applied. If another leader has replaced that entry, the request had no
// effect.
func (n *node) answer(entry raftpb.Entry, reply []byte) {
	proposal, found := n.proposals[entry.Index]
	delete(n.proposals, entry.Index)
	switch {
	case found && proposal.term == entry.Term:
		proposal.reply(reply)
	case found:
		proposal.redirect(n.raft.BasicStatus().Lead)
	}
}

// answerReads replies to the reads whose index is applied, and redirects those that were asked in an earlier term.
func (n *node) answerReads() {
	status := n.raft.BasicStatus()
	for _, client := range slices.Sorted(maps.Keys(n.reading)) {
		switch read := n.reading[client]; {
		case read.found && read.index <= n.machine.index:
			note(noteRead, uint64(client), read.operation, readByIndex, n.machine.index)
			read.reply(n.machine.value(read.key))
		case !read.found && read.term != status.Term:
			read.redirect(status.Lead)
		default:
			continue
		}
		delete(n.reading, client)
	}
}
