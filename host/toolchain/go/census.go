// Reports the goroutines and the live memory of a server when its run ends. An overlay adds this file to Go's package runtime.
//
// The runtime has a goroutine that forces collections, and nothing wakes it on WebAssembly. It does this work, so no
// goroutine of the program gets another number.

package runtime

import "unsafe"

// raftboxCensusIsDue is the result of raftboxWait if the host asks for a census. `calls/census.rs` has the same number.
const raftboxCensusIsDue = 1000

var raftboxTakesCensus bool

// raftboxOffersCensus tells the host that it may ask.
//
//go:wasmimport raftbox census_offer
func raftboxOffersCensus()

// raftboxCensusTask reports the line that has started a goroutine.
//
//go:wasmimport raftbox census_task
//go:noescape
func raftboxCensusTask(file *byte, fileSize, line uint32)

//go:wasmimport raftbox census_end
func raftboxCensusEnd(liveBytes uint64)

func init() {
	raftboxOffersCensus()
}

// raftboxWakeForCensus adds the goroutine that takes the census to those that become ready.
func raftboxWakeForCensus(ready *gList) {
	if forcegc.idle.Load() {
		forcegc.idle.Store(false)
		raftboxTakesCensus = true
		ready.push(forcegc.g)
	}
}

func raftboxTakeCensus() {
	raftboxTakesCensus = false

	// The program has been idle, so no goroutine is about to unlock anything.
	if cycle := raftboxFindCycle(); cycle != nil {
		raftboxReportCycle(cycle)
	}

	for _, gp := range allgs {
		if readgstatus(gp) == _Gdead || isSystemGoroutine(gp, false) {
			continue
		}
		file, line := "", int32(0)
		if creator := findfunc(gp.gopc); creator.valid() && gp.goid != 1 {
			file, line = funcline(creator, gp.gopc-1)
		}
		raftboxCensusTask(unsafe.StringData(file), uint32(len(file)), uint32(line))
	}

	gcStart(gcTrigger{kind: gcTriggerCycle, n: work.cycles.Load() + 1})
	raftboxCensusEnd(gcController.heapMarked)
}
