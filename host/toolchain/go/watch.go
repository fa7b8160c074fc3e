// Lets a watcher inside the program see locks, channels and output. An overlay adds this file to Go's package runtime.

package runtime

import (
	"internal/runtime/sys"
	"unsafe"
)

// RaftboxWatcher has the functions of a watcher.
type RaftboxWatcher struct {
	// Locked runs after a goroutine has taken a lock.
	Locked func(lock, site uintptr)
	// Sends runs before a send statement, and once more with the site 0 after it.
	Sends func(channel unsafe.Pointer, site uintptr)
	// Passed runs when a value reaches its receiver, or the buffer of its channel. It must not wait.
	Passed func(channel, value unsafe.Pointer)
}

var raftboxWatcher RaftboxWatcher

// RaftboxWatch sets the watcher.
func RaftboxWatch(watcher RaftboxWatcher) {
	raftboxWatcher, sys.RaftboxLocked = watcher, watcher.Locked
}

// RaftboxGoroutine returns the number of the current goroutine, and its owner.
func RaftboxGoroutine() (uint64, unsafe.Pointer) {
	return getg().goid, getg().raftboxOwner
}

// RaftboxOwn sets the owner of the current goroutine and of those that it starts, and returns the one before. An owner begins with
// its number, as an int64.
func RaftboxOwn(owner unsafe.Pointer) (before unsafe.Pointer) {
	before, getg().raftboxOwner = getg().raftboxOwner, owner
	return before
}

// RaftboxUnseen calls a function that must not wait, and leaves the scheduler and the random numbers as they were.
func RaftboxUnseen(call func()) {
	mp := acquirem()
	random, cheap, passed := sys.RaftboxRandom, mp.cheaprand, raftboxPassed
	if random == 0 {
		sys.RaftboxRandom = 1
	}
	call()
	sys.RaftboxRandom, mp.cheaprand, raftboxPassed = random, cheap, passed
	releasem(mp)
}

// raftboxPrinter names the owner of the next output.
//
//go:wasmimport raftbox printer
func raftboxPrinter(owner int64)

// RaftboxPrints runs before the program writes to its output.
func RaftboxPrints() {
	if owner := getg().raftboxOwner; owner != nil {
		raftboxPrinter(*(*int64)(owner))
	}
}

func raftboxSend(c *hchan, value unsafe.Pointer, site uintptr) {
	raftboxWatcher.Sends(unsafe.Pointer(c), site)
	chansend(c, value, true, site)
	raftboxWatcher.Sends(unsafe.Pointer(c), 0)
}

func raftboxPass(c *hchan, value unsafe.Pointer) {
	if raftboxWatcher.Passed != nil {
		raftboxWatcher.Passed(unsafe.Pointer(c), value)
	}
}
