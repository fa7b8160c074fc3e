// The UDP of a program. An overlay adds this file to Go's package net. Its methods hide those of Go's own network
// inside the process.

//go:build wasip1

package net

import (
	"internal/poll"
	"os"
	"syscall"
	"unsafe"
)

// raftboxUDPOpen returns the descriptor of a new socket, or a negative error number.
//
//go:wasmimport raftbox udp_open
func raftboxUDPOpen(ip, port uint32) int32

//go:wasmimport raftbox udp_connect
func raftboxUDPConnect(fd int32, ip, port uint32) uint32

//go:wasmimport raftbox udp_send
//go:noescape
func raftboxUDPSend(fd int32, ip, port uint32, data *byte, size uint32) uint32

// raftboxUDPReceive returns the size of the next datagram, or a negative error number.
//
//go:wasmimport raftbox udp_receive
//go:noescape
func raftboxUDPReceive(fd int32, room *byte, size uint32, from *uint64) int32

// raftboxUDP opens a socket at laddr, and connects it to raddr if there is one.
func raftboxUDP(network string, laddr, raddr sockaddr) (*netFD, error) {
	var own UDPAddr
	if at, ok := laddr.(*UDPAddr); ok && at != nil {
		own = *at
	}
	number := -int32(syscall.EADDRNOTAVAIL)
	if ip, ok := raftboxIP(own.IP); ok {
		number = raftboxUDPOpen(ip, uint32(own.Port))
	}
	if number < 0 {
		return nil, os.NewSyscallError("bind", syscall.Errno(-number))
	}
	fd := newPollFD(network, poll.FD{Sysfd: int(number)})
	fd.family, fd.sotype, fd.raddr = syscall.AF_INET, syscall.SOCK_DGRAM, nil
	err := fd.init()
	if to, ok := raddr.(*UDPAddr); ok && to != nil && err == nil {
		if ip, ok := raftboxIP(to.IP); !ok || raftboxUDPConnect(number, ip, uint32(to.Port)) != 0 {
			err = os.NewSyscallError("connect", syscall.EHOSTUNREACH)
		}
		fd.raddr, fd.isConnected = (*UDPAddr)(raftboxEnd(fd, 1)), true
	}
	if err != nil {
		fd.Close()
		return nil, err
	}
	fd.laddr = (*UDPAddr)(raftboxEnd(fd, 0))
	return fd, nil
}

func (fd *netFD) readFromInet4(p []byte, sa *syscall.SockaddrInet4) (int, error) {
	if fd.fakeNetFD != nil {
		return fd.fakeNetFD.readFromInet4(p, sa)
	}
	var size int32
	var from uint64
	err := fd.pfd.RawRead(func(number uintptr) bool {
		size = raftboxUDPReceive(int32(number), unsafe.SliceData(p), uint32(len(p)), &from)
		return size != -int32(syscall.EAGAIN)
	})
	if err == nil && size < 0 {
		err = os.NewSyscallError("recvfrom", syscall.Errno(-size))
	}
	if err != nil {
		return 0, err
	}
	sa.Addr, sa.Port = [4]byte{byte(from >> 40), byte(from >> 32), byte(from >> 24), byte(from >> 16)}, int(from&0xffff)
	return int(size), nil
}

func (fd *netFD) readMsgInet4(p, _ []byte, _ int, sa *syscall.SockaddrInet4) (n, oobn, flags int, err error) {
	n, err = fd.readFromInet4(p, sa)
	return n, 0, 0, err
}

func (fd *netFD) writeToInet4(p []byte, sa *syscall.SockaddrInet4) (int, error) {
	if fd.fakeNetFD != nil {
		return fd.fakeNetFD.writeToInet4(p, sa)
	}
	if sa == nil || fd.isConnected {
		return fd.Write(p)
	}
	var errno uint32
	ip, _ := raftboxIP(sa.Addr[:])
	err := fd.pfd.RawWrite(func(number uintptr) bool {
		errno = raftboxUDPSend(int32(number), ip, uint32(sa.Port), unsafe.SliceData(p), uint32(len(p)))
		return true
	})
	if err == nil && errno != 0 {
		err = os.NewSyscallError("sendto", syscall.Errno(errno))
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (fd *netFD) writeMsg(p, oob []byte, sa syscall.Sockaddr) (n, oobn int, err error) {
	if fd.fakeNetFD != nil {
		return fd.fakeNetFD.writeMsg(p, oob, sa)
	}
	to, _ := sa.(*syscall.SockaddrInet4)
	return fd.writeMsgInet4(p, oob, to)
}

func (fd *netFD) writeMsgInet4(p, oob []byte, sa *syscall.SockaddrInet4) (n, oobn int, err error) {
	if fd.fakeNetFD != nil {
		return fd.fakeNetFD.writeMsgInet4(p, oob, sa)
	}
	if len(oob) > 0 {
		return 0, 0, os.NewSyscallError("sendmsg", syscall.ENOTSUP)
	}
	n, err = fd.writeToInet4(p, sa)
	return n, 0, err
}
