// Waits for descriptors as on Linux, with a list that the host keeps. An overlay adds this file to Go's package runtime.

package runtime

import "unsafe"

// raftboxArm asks the host to report a descriptor once, when it is ready. It then returns the value, plus 1 for writing.
//
//go:wasmimport raftbox poll_arm
func raftboxArm(fd int32, writes bool, value uint32)

//go:wasmimport raftbox poll_forget
func raftboxForget(fd int32)

// raftboxTake writes the values of ready descriptors, and returns their number.
//
//go:wasmimport raftbox poll_take
//go:noescape
func raftboxTake(values *uint32, most uint32) uint32

// raftboxWait waits for a ready descriptor, or for a delay that is not negative. It returns an error number.
//
//go:wasmimport raftbox poll_wait
func raftboxWait(delay int64) uint32

var raftboxReady [128]uint32

func netpollinit() {}

func netpollopen(uintptr, *pollDesc) int32 { return 0 }

func netpollarm(pd *pollDesc, mode int) {
	raftboxArm(int32(pd.fd), mode == 'w', uint32(uintptr(unsafe.Pointer(pd))))
}

func netpollclose(fd uintptr) int32 {
	raftboxForget(int32(fd))
	return 0
}

func netpoll(delay int64) (ready gList, waiters int32) {
	const interrupted = 4
	if delay != 0 {
		if errno := raftboxWait(delay); errno == interrupted {
			throw("another process has sent SIGQUIT, or a similar signal")
		} else if errno != 0 {
			throw("the program cannot wait any more")
		}
	}
	for _, value := range raftboxReady[:raftboxTake(&raftboxReady[0], uint32(len(raftboxReady)))] {
		waiters += netpollready(&ready, (*pollDesc)(unsafe.Pointer(uintptr(value&^1))), int32("rw"[value&1]))
	}
	return ready, waiters
}

// raftboxPoll makes the goroutines of ready descriptors runnable. On Linux other threads do that while this one is busy.
func raftboxPoll() {
	if netpollAnyWaiters() {
		ready, waiters := netpoll(0)
		injectglist(&ready)
		netpollAdjustWaiters(waiters)
	}
}
