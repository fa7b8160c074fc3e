// A node: it passes messages, requests and time to raft, and does what raft has ready.
package main

import (
	"log"
	"math"
	"os"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

type node struct {
	id      uint64
	raft    *raft.RawNode
	storage *storage
	clock   *clock
	links   map[uint64]*link
	disk    *disk
	syncs   []pending
	tickets uint64
	machine *machine
	// The configuration after the last applied entry.
	members raftpb.ConfState
	noted   noted

	proposals map[uint64]proposal
	reading   map[uint32]*read
	// A number for this boot, and one for each read.
	boot, reads uint64

	// The bytes of entries that were applied since the last snapshot.
	appliedBytes                uint64
	snapshotBytes, snapshotKeep uint64
	sessionsMax                 int
}

// unsentMax is the most entries that a node keeps for the receiver of a snapshot.
const unsentMax = 2000

// pending is a sync that the disk has not answered, and what depends on it.
type pending struct {
	ticket uint64
	// The end of the log on disk.
	end              position
	term, vote, last uint64
	// The messages that promise something about these changes. Some are for this node itself.
	responses []raftpb.Message
	// The note about a snapshot.
	snapshot []uint64
}

// storage is raft's log in memory. It starts with the first configuration of the cluster.
type storage struct {
	*raft.MemoryStorage
	first raftpb.ConfState
}

func (s *storage) InitialState() (raftpb.HardState, raftpb.ConfState, error) {
	state, members, err := s.MemoryStorage.InitialState()
	if len(members.Voters) == 0 {
		members = s.first
	}
	return state, members, err
}

// must panics if the storage refuses something, which would be a mistake of this program.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// start boots a node.
func start(id uint64, first raftpb.ConfState, settings map[string]string) *node {
	if settings["lease"] == "true" {
		halt("lease: this node answers reads by read index only")
	}
	number := func(name string, otherwise uint64) uint64 {
		if value, err := strconv.ParseUint(settings[name], 10, 64); err == nil {
			return value
		}
		return otherwise
	}
	n := &node{
		id: id, storage: &storage{raft.NewMemoryStorage(), first}, machine: newMachine(), members: first,
		links: map[uint64]*link{}, proposals: map[uint64]proposal{}, reading: map[uint32]*read{}, boot: hostRandom(),
		snapshotBytes: number("snapshot_bytes", 256<<10), snapshotKeep: number("snapshot_keep", 256),
		sessionsMax: int(max(number("sessions_max", 1024), 1)),
	}
	disk, state := openDisk()
	n.disk = disk
	if !raft.IsEmptySnap(state.snapshot) {
		n.machine = decodeMachine(state.snapshot.Data)
		n.members = state.snapshot.Metadata.ConfState
		must(0, n.storage.ApplySnapshot(state.snapshot))
	}
	must(0, n.storage.Append(state.entries))
	// The commit index is not on disk. A node learns it from the leader.
	hard := raftpb.HardState{Term: state.term, Vote: state.vote, Commit: n.machine.index}
	must(0, n.storage.SetHardState(hard))
	n.noteRecovered(state)
	// After a crash, the end of the last file may be torn.
	n.disk.start(state)
	n.sync(nil, nil)
	n.clock = newClock(number("heartbeat", 50_000))
	n.raft = must(raft.NewRawNode(&raft.Config{
		ID: id, Storage: n.storage, Applied: n.machine.index, AsyncStorageWrites: true,
		HeartbeatTick: heartbeatTicks, ElectionTick: max(n.clock.ticks(number("election_min", 150_000)), heartbeatTicks+1),
		MaxSizePerMsg: number("batch_bytes", 64<<10), MaxInflightMsgs: int(number("inflight_max", 16)),
		MaxUncommittedEntriesSize: number("uncommitted_bytes", 512<<10), MaxCommittedSizePerReady: math.MaxUint64,
		PreVote: settings["pre_vote"] != "false",
		// This also has nodes ignore vote requests while they hear from a leader.
		CheckQuorum:       settings["check_quorum"] != "false" || settings["sticky_leader"] != "false",
		StepDownOnRemoval: true, Logger: &raft.DefaultLogger{Logger: log.New(os.Stdout, "", 0)},
	}))
	n.clock.watch(n.raft)
	n.turn(func() {})
	return n
}

func (n *node) noteRecovered(state saved) {
	prefix, last := n.machine.prefix, must(n.storage.LastIndex())
	for _, entry := range state.entries {
		prefix = chain(prefix, entry)
	}
	note(noteRecovered, state.term, state.vote, n.machine.index, n.machine.term, last, must(n.storage.Term(last)), prefix)
	noteMembers(n.machine.index, n.members)
	n.noted = noted{commit: n.machine.index, durable: last, last: last, durableTerm: state.term, voted: state.vote}
}

// turn handles an event, and then everything that raft has ready.
func (n *node) turn(event func()) {
	n.clock.advance(n.raft)
	event()
	for n.raft.HasReady() {
		n.handle(n.raft.Ready())
	}
	n.answerReads()
	n.clock.setAlarm(n.raft)
}

// handle does what raft has ready. Notes come first, because they must precede their effects.
func (n *node) handle(ready raft.Ready) {
	status := n.raft.BasicStatus()
	n.noted.roleOf(status, isVoter(n.members, n.id))
	var apply []raftpb.Message
	var remote []raftpb.Message
	for _, message := range ready.Messages {
		switch message.To {
		case raft.LocalAppendThread:
			n.persist(message)
		case raft.LocalApplyThread:
			apply = append(apply, message)
		default:
			remote = append(remote, message)
		}
	}
	n.noted.commits(status.Commit)
	n.deliver(remote)
	for _, state := range ready.ReadStates {
		for _, read := range n.reading {
			if string(read.context) == string(state.RequestCtx) {
				read.index, read.found = state.Index, true
			}
		}
	}
	for _, message := range apply {
		changed := false
		for _, entry := range message.Entries {
			n.apply(entry)
			changed = changed || kind(entry) == kindMembers
		}
		n.deliver(message.Responses)
		// raft starts with the members in the snapshot. With those of long ago, a node might win an election among them.
		if changed || n.appliedBytes > max(n.snapshotBytes, 1) {
			n.snapshot()
		}
	}
}

// deliver sends messages to their nodes, which may be this one. A snapshot can be too large for that.
func (n *node) deliver(messages []raftpb.Message) {
	for _, message := range messages {
		if message.To == n.id {
			_ = n.raft.Step(message)
			continue
		}
		if datagram := n.linkTo(message.To).encode(message); len(datagram) <= transferMax {
			at, length := place(datagram)
			hostSend(uint32(message.To), at, length)
		} else if message.Type == raftpb.MsgSnap {
			n.raft.ReportSnapshot(message.To, raft.SnapshotFailure)
		}
	}
}

// persist writes what raft wants to have on disk.
func (n *node) persist(message raftpb.Message) {
	hard, _, _ := n.storage.InitialState()
	changed := len(message.Entries) > 0
	if now := (raftpb.HardState{Term: message.Term, Vote: message.Vote, Commit: message.Commit}); !raft.IsEmptyHardState(now) {
		changed = changed || now.Term != hard.Term || now.Vote != hard.Vote
		hard = now
		must(0, n.storage.SetHardState(hard))
	}
	if message.Snapshot != nil {
		n.install(*message.Snapshot)
	}
	for _, entry := range message.Entries {
		n.noted.appends(entry)
		for i := range n.syncs {
			n.syncs[i].last = min(n.syncs[i].last, entry.Index-1)
		}
	}
	must(0, n.storage.Append(message.Entries))
	state := saved{term: hard.Term, vote: hard.Vote, entries: message.Entries}
	switch {
	case message.Snapshot != nil:
		state.snapshot = *message.Snapshot
		n.disk.start(state)
	case changed:
		n.disk.append(state)
	case len(n.syncs) > 0:
		last := &n.syncs[len(n.syncs)-1]
		last.responses = append(last.responses, message.Responses...)
		return
	default:
		n.deliver(message.Responses)
		return
	}
	n.sync(message.Responses, nil)
}

// sync requests a sync for all that was written.
func (n *node) sync(responses []raftpb.Message, snapshot []uint64) {
	n.tickets++
	hard, _, _ := n.storage.InitialState()
	n.syncs = append(n.syncs, pending{
		ticket: n.tickets, end: n.disk.end, term: hard.Term, vote: hard.Vote, last: n.noted.last,
		responses: responses, snapshot: snapshot,
	})
	hostDiskSync(n.tickets)
}

// synced handles the answer to a sync.
func (n *node) synced(ticket uint64, status int32) {
	succeed(status)
	if len(n.syncs) == 0 || n.syncs[0].ticket != ticket {
		return
	}
	sync := n.syncs[0]
	n.syncs = n.syncs[1:]
	n.disk.synced(sync.end)
	n.noted.syncs(sync.term, sync.vote, sync.last)
	if sync.snapshot != nil {
		note(noteSnapshot, sync.snapshot...)
	}
	n.deliver(sync.responses)
}

// install replaces the log and the key/value store by a snapshot from the leader.
func (n *node) install(snapshot raftpb.Snapshot) {
	n.machine, n.members = decodeMachine(snapshot.Data), snapshot.Metadata.ConfState
	n.appliedBytes, n.proposals = 0, map[uint64]proposal{}
	note(noteInstall, n.machine.index, n.machine.term, n.machine.prefix, xxhash.Sum64(snapshot.Data))
	noteMembers(n.machine.index, n.members)
	must(0, n.storage.ApplySnapshot(snapshot))
	n.noted.last, n.noted.durable = n.machine.index, min(n.noted.durable, n.machine.index)
	for i := range n.syncs {
		n.syncs[i].last = 0
	}
}

// apply applies a committed entry, and answers its client.
func (n *node) apply(entry raftpb.Entry) {
	var reply []byte
	switch kind(entry) {
	case kindCommand:
		reply = n.machine.apply(entry.Index, entry.Data, n.sessionsMax)
	case kindEmpty:
		// raft replaces a change of members by an empty entry, if it does not allow it now.
		reply = []byte{replyRefused, reasonMembers}
	}
	n.machine.advance(entry)
	n.appliedBytes += uint64(len(entry.Data)) + 64
	note(noteApply, entry.Index, entry.Term, xxhash.Sum64(entry.Data), xxhash.Sum64(reply))
	if kind(entry) == kindMembers {
		var change raftpb.ConfChangeV2
		decode(&change, entry.Data)
		n.members = *n.raft.ApplyConfChange(change)
		noteMembers(entry.Index, n.members)
		reply = []byte{replyOK, outcomeDone}
	}
	n.answer(entry, reply)
}

// snapshot takes a snapshot, unless the last one has everything already.
func (n *node) snapshot() {
	old := must(n.storage.Snapshot())
	if n.machine.index <= old.Metadata.Index {
		return
	}
	index, data := n.machine.index, n.machine.encode()
	snapshot := must(n.storage.CreateSnapshot(index, &n.members, data))
	end := index - min(index, n.snapshotKeep)
	for _, link := range n.links {
		// The receiver of a snapshot needs the entries behind it. But a dead node must not keep the log from getting shorter.
		if link.snapshot > 0 && link.index+unsentMax > index {
			end = min(end, link.index)
		}
	}
	if first := must(n.storage.FirstIndex()); end >= first {
		must(0, n.storage.Compact(end))
	}
	hard, _, _ := n.storage.InitialState()
	state := saved{snapshot: snapshot, term: hard.Term, vote: hard.Vote}
	if last := must(n.storage.LastIndex()); last > index {
		state.entries = must(n.storage.Entries(index+1, last+1, math.MaxUint64))
	}
	n.appliedBytes = 0
	n.disk.start(state)
	n.sync(nil, []uint64{index, n.machine.term, n.machine.prefix, xxhash.Sum64(data)})
}
