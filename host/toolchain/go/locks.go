// Finds goroutines that wait for each other's locks. An overlay adds this file to Go's package runtime.
//
// A goroutine that waits for a lock waits for one of its semaphores. So the holder of a lock lists the semaphore that
// others would wait for: a reader lists that of the writers, and a writer that of the readers.
//
// Go lets another goroutine unlock a mutex, which can break a cycle later. So raftbox looks only when a test or a run ends.

package runtime

import "internal/stringslite"

// raftboxLocks has the locks of a goroutine. It forgets those that do not fit, which can only hide a cycle.
type raftboxLocks struct {
	held      [16]*uint32
	heldCount int
	// awaited is the last semaphore that the goroutine has waited for.
	awaited *uint32
}

// RaftboxHold runs after the current goroutine has taken a lock.
func RaftboxHold(semaphore *uint32) {
	locks := &getg().raftboxLocks
	if locks.heldCount < len(locks.held) {
		locks.held[locks.heldCount] = semaphore
		locks.heldCount++
	}
}

// RaftboxRelease runs before the current goroutine releases a lock.
func RaftboxRelease(semaphore *uint32) {
	if getg().raftboxLocks.remove(semaphore) {
		return
	}
	// Another goroutine has taken it. If several read, it is unknown which one, so none counts as a holder any more.
	for _, gp := range allgs {
		gp.raftboxLocks.remove(semaphore)
	}
}

// remove returns whether the goroutine has held the lock.
func (locks *raftboxLocks) remove(semaphore *uint32) bool {
	last := locks.heldCount - 1
	for index := last; index >= 0; index-- {
		if locks.held[index] == semaphore {
			locks.held[index] = locks.held[last]
			locks.held[last] = nil
			locks.heldCount = last
			return true
		}
	}
	return false
}

func raftboxIsBlocked(gp *g) bool {
	return readgstatus(gp) == _Gwaiting && gp.waitreason.isMutexWait()
}

// raftboxFindCycle returns goroutines of which each waits for the next, and the last for the first. It returns nil if there are none.
func raftboxFindCycle() []*g {
	// Only a goroutine that both waits and holds can be in a cycle.
	var candidates []*g
	for _, gp := range allgs {
		if raftboxIsBlocked(gp) && gp.raftboxLocks.heldCount > 0 {
			candidates = append(candidates, gp)
		}
	}

	isVisited := make([]bool, len(candidates))
	var path []*g
	var visit func(index int) []*g
	visit = func(index int) []*g {
		gp := candidates[index]
		for start, earlier := range path {
			if earlier == gp {
				return path[start:]
			}
		}
		if isVisited[index] {
			return nil
		}
		isVisited[index] = true

		path = append(path, gp)
		for other, holder := range candidates {
			for _, held := range holder.raftboxLocks.held {
				if held != gp.raftboxLocks.awaited {
					continue
				}
				if cycle := visit(other); cycle != nil {
					return cycle
				}
			}
		}
		path = path[:len(path)-1]
		return nil
	}

	for index := range candidates {
		if cycle := visit(index); cycle != nil {
			return cycle
		}
	}
	return nil
}

// RaftboxCheckLocks ends the program if it has a cycle of locks.
func RaftboxCheckLocks() {
	if raftboxFindCycle() == nil {
		return
	}
	// A goroutine that can run may be about to unlock one of them. Virtual time passes only when none can.
	timeSleep(1)
	if cycle := raftboxFindCycle(); cycle != nil {
		raftboxReportCycle(cycle)
	}
}

// raftboxReportCycle prints a cycle as Go prints a fatal error, and exits as it does.
func raftboxReportCycle(cycle []*g) {
	var lines []Frame
	for _, gp := range cycle {
		lines = append(lines, raftboxBlockedLine(gp))
	}

	// The same cycle gets the same text in each seed, so it begins with its first line in the source.
	first := 0
	for index, line := range lines {
		if line.File < lines[first].File || line.File == lines[first].File && line.Line < lines[first].Line {
			first = index
		}
	}
	cycle = append(cycle[first:len(cycle):len(cycle)], cycle[:first]...)
	lines = append(lines[first:len(lines):len(lines)], lines[:first]...)

	print("fatal error: deadlock: goroutines wait for each other's locks")
	for index, gp := range cycle {
		print("; goroutine ", gp.goid, " waits in ", gp.waitreason.String())
		print(" (", raftboxFileName(lines[index].File), ":", lines[index].Line, ")")
	}
	print("\n")
	for _, gp := range cycle {
		print("\n")
		systemstack(func() {
			goroutineheader(gp)
			traceback(^uintptr(0), ^uintptr(0), 0, gp)
		})
	}
	exit(2)
}

// raftboxBlockedLine returns the line that has asked for the lock for which a goroutine waits.
func raftboxBlockedLine(gp *g) Frame {
	pcs := make([]uintptr, 32)
	frames := CallersFrames(pcs[:gcallers(gp, 0, pcs)])
	for {
		frame, hasMore := frames.Next()
		name := frame.Function
		isInLock := stringslite.HasPrefix(name, "runtime.") || stringslite.HasPrefix(name, "sync.") || stringslite.HasPrefix(name, "internal/")
		if !isInLock || !hasMore {
			return frame
		}
	}
}

// raftboxFileName returns the last part of a path.
func raftboxFileName(path string) string {
	for index := len(path) - 1; index >= 0; index-- {
		if path[index] == '/' {
			return path[index+1:]
		}
	}
	return path
}
