// The table of Linux's system calls. An overlay adds this file to Go's package syscall, with Go's own declarations for linux/arm64.
//
// Arguments are addresses in plain numbers, and the stack of a goroutine can move during a call. So each entry moves them to the heap.

//go:build wasip1

package syscall

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

// raftboxAsLinux makes the host answer with Linux's error numbers, and provide /proc and /sys.
//
//go:wasmimport raftbox as_linux
func raftboxAsLinux() Errno

// Variables get their values before any function init runs.
var _ = raftboxAsLinux()

// raftboxUnknown reports a call that the table lacks. Newer calls have no name.
//
//go:wasmimport raftbox unknown_call
func raftboxUnknown(name string, number uint32)

// Modules such as golang.org/x/net link to these, which Go allows on Linux.
//
//go:linkname getsockopt
//go:linkname setsockopt
//go:linkname mmap

// raftboxArgs has the arguments of a call.
type raftboxArgs [6]uintptr

func (a *raftboxArgs) int(place int) int { return int(int32(a[place])) }

func (a *raftboxArgs) bytes(address, length int) []byte {
	return unsafe.Slice(raftboxAt[byte](a[address]), a[length])
}

func (a *raftboxArgs) text(place int) string {
	length := uintptr(0)
	for a[place] != 0 && *raftboxAt[byte](a[place] + length) != 0 {
		length++
	}
	return string(unsafe.Slice(raftboxAt[byte](a[place]), length))
}

func raftboxAt[T any](address uintptr) *T { return *(**T)(unsafe.Pointer(&address)) }

// raftboxLacks is the answer of a part of the table that does not have a call, or this use of it.
const raftboxLacks Errno = 1 << 16

// raftboxResult turns an answer of the host, in which an error number is negative, into that of Go.
func raftboxResult(answer int32) (int, error) {
	if answer < 0 {
		return -1, Errno(-answer)
	}
	return int(answer), nil
}

func raftboxCall(trap uintptr, a raftboxArgs) (uintptr, uintptr, Errno) {
	for _, part := range [...]func(uintptr, *raftboxArgs) (int, error){
		raftboxFileCall, raftboxPathCall, raftboxMemoryCall, raftboxEventCall, raftboxSocketCall, raftboxFamilyCall, raftboxProcessCall,
	} {
		if result, err := part(trap, &a); err == nil {
			return uintptr(result), 0, 0
		} else if err != raftboxLacks {
			return ^uintptr(0), 0, err.(Errno)
		}
	}
	name := ""
	for place := range raftboxCallNames {
		if call := &raftboxCallNames[place]; call.number == trap {
			name = call.name
		}
	}
	raftboxUnknown(name, uint32(trap))
	return ^uintptr(0), 0, ENOSYS
}

//go:uintptrescapes
//go:noinline
func Syscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {
	return raftboxCall(trap, raftboxArgs{a1, a2, a3})
}

//go:uintptrescapes
//go:noinline
func Syscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	return raftboxCall(trap, raftboxArgs{a1, a2, a3, a4, a5, a6})
}

//go:uintptrescapes
//go:noinline
func RawSyscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {
	return raftboxCall(trap, raftboxArgs{a1, a2, a3})
}

//go:uintptrescapes
//go:noinline
func RawSyscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	return raftboxCall(trap, raftboxArgs{a1, a2, a3, a4, a5, a6})
}

//go:uintptrescapes
//go:noinline
func AllThreadsSyscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {
	return raftboxCall(trap, raftboxArgs{a1, a2, a3})
}

//go:uintptrescapes
//go:noinline
func AllThreadsSyscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	return raftboxCall(trap, raftboxArgs{a1, a2, a3, a4, a5, a6})
}

//go:uintptrescapes
//go:noinline
func rawSyscallNoError(trap, a1, a2, a3 uintptr) (r1, r2 uintptr) {
	r1, r2, _ = raftboxCall(trap, raftboxArgs{a1, a2, a3})
	return r1, r2
}

// Go declares these in the files for Linux that start processes.
var (
	ForkLock         sync.RWMutex
	origRlimitNofile atomic.Pointer[Rlimit]
	forceClone3      bool
)

func Exec(string, []string, []string) error {
	raftboxUnknown("execve", SYS_EXECVE)
	return ENOSYS
}

func ForkExec(path string, args []string, attr *ProcAttr) (int, error) {
	pid, _, err := StartProcess(path, args, attr)
	return pid, err
}

//go:linkname raftboxSleep time.Sleep
func raftboxSleep(nanoseconds int64)

// raftboxRetry repeats a call while it answers EAGAIN. Other goroutines run meanwhile. A negative timeout never ends.
func raftboxRetry(timeout int64, call func() (int, error)) (int, error) {
	for pause := int64(100_000); ; pause = min(2*pause, 20_000_000) {
		result, err := call()
		if err != EAGAIN || timeout == 0 {
			return result, err
		}
		if timeout > 0 {
			pause = min(pause, timeout)
			timeout -= pause
		}
		raftboxSleep(pause)
	}
}
