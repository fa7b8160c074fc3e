// Lets the host pause a goroutine that never waits. An overlay adds this file to Go's package runtime.

package runtime

import "internal/runtime/sys"

// A round is a poll of channels, a read of the clock, a switch to a goroutine, or raftboxRoundPoints points in a row. The host
// learns only of the rounds after the first raftboxFreeRounds. A wait during which time passes begins a new count.
const (
	raftboxFreeRounds  = 64
	raftboxRoundPoints = 1024
)

// raftboxDescribeLoop is the answer by which the host asks for the stack.
const raftboxDescribeLoop = -1

// raftboxLoop is a part of each goroutine.
type raftboxLoop struct {
	// waits and switches have the values of raftboxWaits and raftboxSwitches at its last round.
	rounds, waits, switches uint32
	// wasPaused keeps its count. It may wait only because another paused goroutine has a lock.
	wasPaused bool
}

var (
	// raftboxWaits counts the times at which all goroutines have waited.
	raftboxWaits uint32
	// raftboxPaused is the number of paused goroutines, and raftboxUntilTimer the time until the next timer before their pauses.
	raftboxPaused     int
	raftboxUntilTimer int64
)

// raftboxLoopRound returns the time for which the goroutine pauses, or raftboxDescribeLoop.
//
//go:wasmimport raftbox loop_round
func raftboxLoopRound(untilTimer int64, readsClock bool) int64

//go:wasmimport raftbox loop_resumed
func raftboxLoopResumed()

// raftboxCountPoint runs at each point.
func raftboxCountPoint() {
	if getg().raftboxLoop.switches != uint32(raftboxSwitches) || raftboxPassed%raftboxRoundPoints == raftboxRoundPoints-1 {
		raftboxRound(false)
	}
}

// raftboxRound counts a round of the running goroutine, and can pause it.
func raftboxRound(readsClock bool) {
	gp := getg()
	own := &gp.raftboxLoop
	if own.waits != raftboxWaits && !own.wasPaused {
		own.rounds, own.waits = 0, raftboxWaits
	}
	own.switches = uint32(raftboxSwitches)
	if own.rounds < raftboxFreeRounds {
		own.rounds++
		return
	}
	if raftboxCollects || gp != gp.m.curg || !canPreemptM(gp.m) || gp.bubble != nil {
		return
	}
	if raftboxPaused == 0 {
		raftboxUntilTimer = maxWhen
		if when := gp.m.p.ptr().timers.wakeTime(); when != 0 {
			raftboxUntilTimer = max(when-raftboxGlance(), 0)
		}
	}
	pause := raftboxLoopRound(raftboxUntilTimer, readsClock)
	if pause == raftboxDescribeLoop {
		pc, sp := sys.GetCallerPC(), sys.GetCallerSP()
		systemstack(func() { raftboxFrames(gp, pc, sp, true) })
		pause = raftboxLoopRound(raftboxUntilTimer, readsClock)
	}
	if pause > 0 {
		raftboxPaused++
		timeSleep(pause)
		raftboxPaused--
		own.wasPaused, own.switches = true, uint32(raftboxSwitches)
		raftboxLoopResumed()
	}
}
