// Sends and receives without an allocation, as on Linux. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

// raftboxDatagram and raftboxMessage are raftboxArgs with pointers, which Go corrects when it moves a stack.
type raftboxDatagram[Length any] struct {
	fd            int
	bytes         *byte
	length, flags int
	name          unsafe.Pointer
	nameLength    Length
}

type raftboxMessage struct {
	fd     int
	header *Msghdr
	flags  int
	_      [3]int
}

func recvfrom(fd int, p []byte, flags int, from *RawSockaddrAny, length *_Socklen) (int, error) {
	a := raftboxDatagram[*_Socklen]{fd, unsafe.SliceData(p), len(p), flags, unsafe.Pointer(from), length}
	return raftboxOnSocket(SYS_RECVFROM, unsafe.Pointer(&a), flags)
}

func sendto(fd int, p []byte, flags int, to unsafe.Pointer, length _Socklen) error {
	a := raftboxDatagram[int]{fd, unsafe.SliceData(p), len(p), flags, to, int(length)}
	_, err := raftboxOnSocket(SYS_SENDTO, unsafe.Pointer(&a), flags)
	return err
}

func recvmsg(fd int, header *Msghdr, flags int) (int, error) {
	return raftboxOnSocket(SYS_RECVMSG, unsafe.Pointer(&raftboxMessage{fd: fd, header: header, flags: flags}), flags)
}

func sendmsg(fd int, header *Msghdr, flags int) (int, error) {
	return raftboxOnSocket(SYS_SENDMSG, unsafe.Pointer(&raftboxMessage{fd: fd, header: header, flags: flags}), flags)
}

// RaftboxWritev is for package internal/poll. It copies only the bytes that can fit into the socket.
func RaftboxWritev(fd int, parts []Iovec) (uintptr, error) {
	count, err := sendmsg(fd, &Msghdr{Iov: &parts[0], Iovlen: uint64(len(parts))}, 0)
	return uintptr(count), err
}
