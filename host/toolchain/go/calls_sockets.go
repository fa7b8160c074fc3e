// The system calls on sockets. The host makes them, and this file waits. An overlay adds it to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

// raftboxSocket makes a call that never waits, and returns its result or a negative error number. The first folder of the process and
// the umask are for the file of a Unix socket.
//
//go:wasmimport raftbox socket_call
//go:noescape
func raftboxSocket(trap uint32, arguments unsafe.Pointer, folder string, umask uint32) int32

// raftboxOnSocket makes a call with six arguments of 64 bits. It waits if the socket blocks and the flags allow it.
func raftboxOnSocket(trap uintptr, arguments unsafe.Pointer, flags int) (int, error) {
	for fd := int(*(*int32)(arguments)); ; {
		result, err := raftboxResult(raftboxSocket(uint32(trap), arguments, cwd, raftboxUmask))
		if err != EAGAIN && err != EINPROGRESS && err != EALREADY || flags&MSG_DONTWAIT != 0 || !raftboxBlocks(fd) {
			return result, err
		} else if trap == SYS_CONNECT && err == EAGAIN {
			// Nothing reports that a listener has room again.
			raftboxSleep(1_000_000)
		} else {
			raftboxAwaitReady(fd, trap == SYS_CONNECT || trap == SYS_SENDTO || trap == SYS_SENDMSG)
		}
	}
}

func raftboxSocketCall(trap uintptr, a *raftboxArgs) (int, error) {
	switch trap {
	case SYS_SOCKET, SYS_SOCKETPAIR, SYS_BIND, SYS_LISTEN, SYS_GETSOCKNAME, SYS_GETPEERNAME, SYS_SETSOCKOPT, SYS_GETSOCKOPT, SYS_SHUTDOWN:
		return raftboxOnSocket(trap, unsafe.Pointer(a), MSG_DONTWAIT)
	case SYS_CONNECT, SYS_ACCEPT, SYS_ACCEPT4:
		return raftboxOnSocket(trap, unsafe.Pointer(a), 0)
	case SYS_SENDTO, SYS_RECVFROM:
		return raftboxOnSocket(trap, unsafe.Pointer(a), a.int(3))
	case SYS_SENDMSG, SYS_RECVMSG:
		return raftboxOnSocket(trap, unsafe.Pointer(a), a.int(2))
	}
	return 0, raftboxLacks
}
