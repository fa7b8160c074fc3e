// The system calls on connections that package net has made. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

//go:wasmimport raftbox option
func raftboxOption(fd int32, option uint32, value uint64) Errno

// raftboxAddress returns an IP address, and 16 bits for the port.
//
//go:wasmimport raftbox address
func raftboxAddress(fd int32, isRemote bool) uint64

// raftboxOptions has the values that a program has set, by descriptor, and then by level and name.
var raftboxOptions map[int]map[[2]int]int32

// raftboxHostOption returns the host's number of an option, and the factor for its unit. The host ignores all others.
func raftboxHostOption(key [2]int) (uint32, uint64) {
	const userTimeout = 18
	switch key {
	case [2]int{SOL_SOCKET, SO_KEEPALIVE}:
		return 1, 1
	case [2]int{IPPROTO_TCP, TCP_KEEPIDLE}:
		return 2, 1e9
	case [2]int{IPPROTO_TCP, TCP_KEEPINTVL}:
		return 3, 1e9
	case [2]int{IPPROTO_TCP, TCP_KEEPCNT}:
		return 4, 1
	case [2]int{IPPROTO_TCP, TCP_NODELAY}:
		return 6, 1
	case [2]int{SOL_SOCKET, SO_RCVBUF}:
		return 7, 1
	case [2]int{SOL_SOCKET, SO_SNDBUF}:
		return 8, 1
	case [2]int{IPPROTO_TCP, userTimeout}:
		return 9, 1e6
	}
	return 0, 0
}

func Accept(fd int) (int, Sockaddr, error) { return wasiAccept(fd) }

func Shutdown(fd, how int) error {
	if how < SHUT_RD || how > SHUT_RDWR {
		return EINVAL
	}
	return wasiShutdown(fd, how+1)
}

func raftboxSocketCall(trap uintptr, a *raftboxArgs) (int, error) {
	fd, key := a.int(0), [2]int{a.int(1), a.int(2)}
	switch trap {
	case SYS_SOCKET:
		if a[0] == AF_NETLINK || a[0] == AF_PACKET {
			return 0, EAFNOSUPPORT
		}
		return 0, raftboxLacks
	case SYS_SETSOCKOPT, SYS_GETSOCKOPT, SYS_GETSOCKNAME, SYS_GETPEERNAME, SYS_SHUTDOWN:
		if kind, err := fd_fdstat_get_type(fd); err != nil {
			return 0, err
		} else if kind != FILETYPE_SOCKET_STREAM {
			return 0, ENOTSOCK
		}
	default:
		return 0, raftboxLacks
	}
	switch trap {
	case SYS_SETSOCKOPT:
		if a[4] < 4 {
			return 0, nil
		}
		if raftboxOptions == nil {
			raftboxOptions = map[int]map[[2]int]int32{}
		}
		if raftboxOptions[fd] == nil {
			raftboxOptions[fd] = map[[2]int]int32{}
		}
		value := *raftboxAt[int32](a[3])
		raftboxOptions[fd][key] = value
		if option, unit := raftboxHostOption(key); option != 0 {
			return 0, errnoErr(raftboxOption(int32(fd), option, uint64(max(value, 0))*unit))
		} else if key == [2]int{SOL_SOCKET, SO_LINGER} {
			linger := raftboxAt[Linger](a[3])
			return 0, errnoErr(raftboxOption(int32(fd), 5, uint64(min(linger.Onoff, 1)*(linger.Linger+1))))
		}
	case SYS_GETSOCKOPT:
		room := unsafe.Slice(raftboxAt[byte](a[3]), *raftboxAt[uint32](a[4]))
		value := raftboxOptions[fd][key]
		clear(room)
		copy(room, (*[4]byte)(unsafe.Pointer(&value))[:])
	case SYS_SHUTDOWN:
		return 0, Shutdown(fd, a.int(1))
	default:
		address := raftboxAddress(int32(fd), trap == SYS_GETPEERNAME)
		if address == 0 {
			return 0, ENOTCONN
		}
		bytes := [SizeofSockaddrInet4]byte{AF_INET, 0, byte(address >> 8), byte(address), byte(address >> 40), byte(address >> 32), byte(address >> 24), byte(address >> 16)}
		copy(unsafe.Slice(raftboxAt[byte](a[1]), *raftboxAt[uint32](a[2])), bytes[:])
		*raftboxAt[uint32](a[2]) = SizeofSockaddrInet4
	}
	return 0, nil
}
