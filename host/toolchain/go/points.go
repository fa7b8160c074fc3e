// Lets the host interrupt goroutines. An overlay adds this file to Go's package runtime.

package runtime

import (
	"internal/runtime/sys"
	"unsafe"
)

// The answers of the host at a point.
const (
	raftboxInterrupt = 1 + iota
	raftboxDescribe  // it wants the stack, and then the same question again
	raftboxIgnore    // this call site is never of interest
	raftboxName      // as raftboxDescribe, without files and lines
)

// raftboxPatience is the number of goroutine switches after which an interrupted goroutine continues, even if others are ready.
const raftboxPatience = 200

// A goroutine that passes raftboxSlice points without a switch has used up its time slice, of raftboxSliceMicros. So a loop that
// polls an atomic value or a context ends, as it does on Linux.
const (
	raftboxSlice       = 20_000
	raftboxSliceMicros = 5_000
)

var (
	// raftboxAsks tells whether the host wants to hear of points, and raftboxPassed counts those since the last switch.
	raftboxAsks   bool
	raftboxPassed int
	// raftboxHeld has the interrupted goroutines. They are runnable, but run after all others.
	raftboxHeld   gQueue
	raftboxWaited int
	// raftboxIgnored is a cache of ignored call sites.
	raftboxIgnored [1021]uintptr
)

//go:wasmimport raftbox has_points
func raftboxHasPoints() bool

//go:wasmimport raftbox point
//go:noescape
func raftboxPoint(goroutine, site, object uint64, action *byte, size uint32, othersReady bool, timer int64) uint32

// raftboxFrame describes a call on the stack, and returns whether the host wants its caller too.
//
//go:wasmimport raftbox frame
//go:noescape
func raftboxFrame(function *byte, functionSize uint32, file *byte, fileSize, line uint32) bool

// raftboxPeek returns whether a descriptor is ready.
//
//go:wasmimport raftbox poll_peek
func raftboxPeek() bool

//go:wasmimport raftbox resumed
func raftboxResumed(goroutine uint64)

func init() {
	raftboxAsks, sys.RaftboxPoint = raftboxHasPoints(), raftboxReach
}

// raftboxReach runs before a goroutine uses a lock, a channel or the like.
func raftboxReach(action string, object, site uintptr) {
	if raftboxPassed++; raftboxPassed < raftboxSlice && (!raftboxAsks || raftboxIgnored[site%uintptr(len(raftboxIgnored))] == site) {
		return
	}
	gp, ignored := getg(), &raftboxIgnored[site%uintptr(len(raftboxIgnored))]
	if gp != gp.m.curg || !canPreemptM(gp.m) {
		return
	}
	if raftboxPassed >= raftboxSlice {
		usleep(raftboxSliceMicros)
		mcall(gosched_m)
	}
	if *ignored == site || !raftboxAsks {
		return
	}
	pp, pc, sp := gp.m.p.ptr(), sys.GetCallerPC(), sys.GetCallerSP()
	othersReady := !runqempty(pp) || !sched.runq.empty() || netpollAnyWaiters() && raftboxPeek()
	for {
		switch answer := raftboxPoint(gp.goid, uint64(site), uint64(object), unsafe.StringData(action), uint32(len(action)), othersReady, pp.timers.wakeTime()); answer {
		case raftboxDescribe, raftboxName:
			systemstack(func() { raftboxFrames(gp, pc, sp, answer == raftboxDescribe) })
			continue
		case raftboxIgnore:
			*ignored = site
		case raftboxInterrupt:
			mcall(raftboxHold)
			raftboxResumed(gp.goid)
		}
		return
	}
}

// raftboxFrames describes the callers of the function at pc. The search for lines draws random numbers, which must not change
// the run.
func raftboxFrames(gp *g, pc, sp uintptr, hasLines bool) {
	random, cache := gp.m.cheaprand, gp.m.pcvalueCache
	var u unwinder
	u.initAt(pc, sp, 0, gp, unwindSilentErrors)
	for u.next(); u.valid(); u.next() {
		function, file, line := funcname(u.frame.fn), "", int32(0)
		if hasLines {
			file, line = funcline(u.frame.fn, u.symPC())
		}
		if !raftboxFrame(unsafe.StringData(function), uint32(len(function)), unsafe.StringData(file), uint32(len(file)), uint32(line)) {
			break
		}
	}
	gp.m.cheaprand, gp.m.pcvalueCache = random, cache
}

func raftboxHold(gp *g) {
	// The runtime would read the clock for its statistics.
	gp.tracking, gp.trackingSeq = false, gp.trackingSeq|1
	casgstatus(gp, _Grunning, _Grunnable)
	dropg()
	raftboxHeld.pushBack(gp)
	schedule()
}

// raftboxRelease returns the goroutine that was interrupted first, if it is its turn.
func raftboxRelease(pp *p) *g {
	raftboxPassed = 0
	if raftboxHeld.empty() {
		return nil
	}
	if raftboxWaited++; raftboxWaited < raftboxPatience && (!runqempty(pp) || !sched.runq.empty()) {
		return nil
	}
	raftboxWaited = 0
	return raftboxHeld.pop()
}
