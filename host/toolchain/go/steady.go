// A clock and random numbers that a logger does not disturb. An overlay adds this file to Go's package runtime.

package runtime

import (
	"internal/runtime/sys"
	"unsafe"
)

// The streams of random numbers. Each higher number has a single value.
const (
	raftboxOfUser = iota
	raftboxChoices
	raftboxStreams
)

// The answers of the host to a read of the clock.
const (
	raftboxUnknownReader = 1 + iota
	raftboxStale         // the program has read it so often that time must pass
)

// raftboxSwitches counts the switches between goroutines.
var raftboxSwitches uint64

// raftboxDraw returns the next number of a stream.
//
//go:wasmimport raftbox draw
func raftboxDraw(stream uint64) uint64

// raftboxGlance returns the monotonic time, and does not move it.
//
//go:wasmimport raftbox glance
func raftboxGlance() int64

// raftboxRead writes the date and the monotonic time, unless it returns one of the answers above.
//
//go:wasmimport raftbox read_clocks
//go:noescape
func raftboxRead(site uint64, times *[2]int64) uint32

// raftboxSite tells the host the function and the line of a call site.
//
//go:wasmimport raftbox site
//go:noescape
func raftboxSite(site uint64, function *byte, size, line uint32)

// raftboxDelay returns the time for which the goroutine that is being interrupted stands still.
//
//go:wasmimport raftbox delay
func raftboxDelay() int64

// raftboxInterruptNow interrupts a goroutine. The clock of a synctest bubble must not move for that.
func raftboxInterruptNow(gp *g) {
	if delay := raftboxDelay(); delay > 0 && gp.bubble == nil {
		timeSleep(delay)
	} else {
		// A goroutine that never waits must still use up its time slice.
		passed := raftboxPassed
		mcall(raftboxHold)
		raftboxPassed = passed
	}
}

// raftboxFailpoint returns the time for which a goroutine stands still at a failpoint.
//
//go:wasmimport raftbox failpoint
//go:noescape
func raftboxFailpoint(name *byte, size uint32) int64

// RaftboxFailpoint stands in the place of a comment of gofail.
func RaftboxFailpoint(name string) {
	timeSleep(raftboxFailpoint(unsafe.StringData(name), uint32(len(name))))
}

// raftboxDescribeSite names a call site as in the source, also if the compiler has inlined its function.
func raftboxDescribeSite(site uintptr) {
	function, line := "", int32(0)
	if f := findfunc(site); f.valid() {
		u, frame := newInlineUnwinder(f, site-1)
		function = u.srcFunc(frame).name()
		line, _ = pcvalue(f, f.pcln, site-1, false)
	}
	raftboxSite(uint64(site), unsafe.StringData(function), uint32(len(function)), uint32(line))
}

// raftboxSwitch moves the clock, and runs the timers that are due. It returns the time, and that of the next timer.
func raftboxSwitch(pp *p) (now, next int64) {
	if raftboxCollects {
		return 0, 0
	}
	raftboxSwitches++
	sys.RaftboxRandom = 0
	now, next, _ = pp.timers.check(nanotime1(), nil)
	return now, next
}

// raftboxNanotime moves the clock for goroutines, which set timers with it. The runtime's own reads depend on allocations.
//
//go:nosplit
func raftboxNanotime() int64 {
	if gp := getg(); gp == gp.m.curg && gp.m.mallocing == 0 && !raftboxCollects {
		return nanotime1()
	}
	return raftboxGlance()
}

// raftboxNow reads the clocks for time.Now.
func raftboxNow() (sec int64, nsec int32, mono int64) {
	var times [2]int64
	site := sys.RaftboxReader
	sys.RaftboxReader = 0
	for {
		switch raftboxRead(uint64(site), &times) {
		case raftboxUnknownReader:
			raftboxDescribeSite(site)
		case raftboxStale:
			nanotime1()
		default:
			return times[0] / 1e9, int32(times[0] % 1e9), times[1]
		}
	}
}

// raftboxUserRandom is the source of math/rand.
//
//go:linkname raftboxUserRandom
func raftboxUserRandom() uint64 {
	return raftboxDraw(raftboxOfUser)
}

// raftboxRandom is the source of maps, SplitMix64. It starts anew after each switch, so a logger's maps change no later ones.
//
//go:nosplit
func raftboxRandom() uint64 {
	if sys.RaftboxRandom == 0 {
		sys.RaftboxRandom = raftboxDraw(raftboxStreams + raftboxSwitches)
	}
	sys.RaftboxRandom += 0x9e3779b97f4a7c15
	z := sys.RaftboxRandom
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
