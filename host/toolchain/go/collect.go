// A garbage collection that other goroutines cannot notice. An overlay adds this file to Go's package runtime.

package runtime

import "internal/runtime/sys"

// Finalizers get at least raftboxTurnsMin turns after a collection, and at most raftboxTurnsMax.
const (
	raftboxTurnsMin = 3
	raftboxTurnsMax = 64
)

var (
	// raftboxCollects tells whether a collection runs. Time then stands still, and only the runtime's goroutines run.
	raftboxCollects  bool
	raftboxCollector *g
	// raftboxWoken has the goroutines that finalizers have made ready meanwhile.
	raftboxWoken gQueue
)

// raftboxNextObject returns the next object with a point after this one, or 0. The host forgets an object that is not alive.
//
//go:wasmimport raftbox next_object
func raftboxNextObject(object uint64, isAlive bool) uint64

// gcStart runs a whole collection, and leaves the scheduler as it was.
func gcStart(trigger gcTrigger) {
	gp := getg()
	if gp == gp.m.g0 || gp.m.locks > 0 || gp.m.preemptoff != "" {
		return
	}
	debug.gcstoptheworld = 2
	if raftboxCollects {
		wasigcStart(trigger)
		return
	}
	pp := gp.m.p.ptr()
	local, global, tick, random, reader, passed := raftboxTakeQueue(pp), sched.runq, pp.schedtick, sys.RaftboxRandom, sys.RaftboxReader, raftboxPassed
	raftboxCollects, raftboxCollector, sched.runq = true, gp, gQueue{}
	wasigcStart(trigger)
	for object := raftboxNextObject(0, true); object != 0; {
		object = raftboxNextObject(object, raftboxIsAlive(uintptr(object)))
	}
	for turn := 0; turn < raftboxTurnsMin || turn < raftboxTurnsMax && !runqempty(pp); turn++ {
		Gosched()
	}
	local.pushBackAll(raftboxTakeQueue(pp))
	global.pushBackAll(sched.runq)
	local.pushBackAll(raftboxWoken)
	runqputbatch(pp, &local)
	global.pushBackAll(local)
	sched.runq, pp.schedtick, sys.RaftboxRandom, sys.RaftboxReader, raftboxPassed = global, tick, random, reader, passed
	raftboxCollects, raftboxCollector, raftboxWoken = false, nil, gQueue{}
}

// raftboxTakeQueue empties the local queue.
func raftboxTakeQueue(pp *p) (queue gQueue) {
	for gp, _ := runqget(pp); gp != nil; gp, _ = runqget(pp) {
		queue.pushBack(gp)
	}
	return queue
}

// raftboxReadyInCollection queues a goroutine during a collection.
func raftboxReadyInCollection(pp *p, gp *g) {
	if gp != raftboxCollector && !isSystemGoroutine(gp, false) {
		raftboxWoken.pushBack(gp)
		return
	}
	pp.runq[pp.runqtail%uint32(len(pp.runq))].set(gp)
	pp.runqtail++
}

// raftboxIsAlive returns whether an address is that of a variable or of an allocated object. All spans must be swept.
func raftboxIsAlive(object uintptr) bool {
	span := spanOfHeap(object)
	return object < firstmoduledata.end || span != nil && !span.isFree(span.objIndex(object))
}

// wake does nothing. WebAssembly cannot return memory, and the timer of the scavenger would change the schedule.
func (s *scavengerState) wake() {}
