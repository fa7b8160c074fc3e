// The part of the levers that all taps share. A lever is an action that raftbox asks of the library, as docs/reference/taps.md describes it.
//
// The host only stores a lever. The tap looks for new ones in its hooks, so it needs no goroutine and no timer until there is one.

package raft

import "time"

// The kinds of levers and of work, as in host/event/src/lever.rs.
const (
	raftboxSnapshot = 0
	raftboxCompact  = 1
	raftboxTransfer = 2

	raftboxApplying = 0
	raftboxSaving   = 1
)

// raftboxReadLever writes the lever with this number: its kind, and the ID of a successor. It returns the size, or 0 if there is none yet.
//
//go:wasmimport raftbox lever
//go:noescape
func raftboxReadLever(number uint32, buffer *byte, size uint32) uint32

//go:wasmimport raftbox lever_performed
func raftboxLeverPerformed(number uint32)

// raftboxStalls returns whether a lever lets this work wait now.
//
//go:wasmimport raftbox lever_stalls
func raftboxStalls(work uint32) bool

type raftboxLever struct {
	number uint32
	kind   byte
	// successor is the ID of the next leader, in a transfer.
	successor string
}

// performed reports that the library has accepted the lever.
func (l raftboxLever) performed() {
	raftboxLeverPerformed(l.number)
}

// raftboxLevers counts the levers that a node has seen. Each node of a process sees all of them.
type raftboxLevers struct {
	count  uint32
	buffer [256]byte
}

// next returns the next lever, if raftbox has pulled one.
func (l *raftboxLevers) next() (raftboxLever, bool) {
	number := l.count
	size := raftboxReadLever(number, &l.buffer[0], uint32(len(l.buffer)))
	if size == 0 {
		return raftboxLever{}, false
	}
	l.count++
	return raftboxLever{number, l.buffer[0], string(l.buffer[1:size])}, true
}

// raftboxWaits lets the goroutine wait before some work, as a slow machine could.
func raftboxWaits(work uint32) {
	for raftboxStalls(work) {
		time.Sleep(2 * time.Millisecond)
	}
}
