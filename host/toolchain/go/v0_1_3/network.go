// The TCP of a program. An overlay adds this file to Go's package net. The host provides the descriptors. Go's own code for
// wasip1 reads, writes, accepts and waits.

//go:build wasip1

package net

import (
	"context"
	"os"
	"syscall"
	"time"
	"unsafe"
)

// raftboxInCluster tells whether there are other machines.
//
//go:wasmimport raftbox in_cluster
func raftboxInCluster() uint32

// raftboxListen returns a descriptor that accepts connections at an address, or a negative error number. The address 0 stands for
// all addresses of the machine.
//
//go:wasmimport raftbox listen_at
func raftboxListen(ip, port uint32) int32

// raftboxDial returns the descriptor of a new connection, or a negative error number. The peer has not answered yet. The
// connection comes from an own address, where 0 means any.
//
//go:wasmimport raftbox dial_from
func raftboxDial(ownIP, ownPort, ip, port uint32) int32

// raftboxConnected returns the error number of a connection whose peer has answered.
//
//go:wasmimport raftbox connected
func raftboxConnected(fd int32) uint32

// raftboxAddress returns the address of one end of a connection, as ip<<16 | port.
//
//go:wasmimport raftbox address
func raftboxAddress(fd int32, isRemote uint32) uint64

// raftboxSharesUnix tells whether the host provides Unix sockets, because the test has other programs.
//
//go:wasmimport raftbox shares_unix
func raftboxSharesUnix() bool

// raftboxOpenUnix listens at a path, or connects to it. It returns a descriptor, or a negative error number.
//
//go:wasmimport raftbox open_unix
//go:noescape
func raftboxOpenUnix(path *byte, size uint32, listens bool) int32

// raftboxIsHosts tells whether the host provides a socket. Go's own network inside the process has the Unix sockets, and the UDP
// of a test at the address ::1.
func raftboxIsHosts(family, sotype int, ends ...sockaddr) bool {
	for _, end := range ends {
		if at, ok := end.(*UDPAddr); ok && at != nil && at.IP.Equal(IPv6loopback) && raftboxInCluster() == 0 {
			return false
		}
	}
	return (sotype == syscall.SOCK_STREAM || sotype == syscall.SOCK_DGRAM) && family != syscall.AF_UNIX
}

// raftboxLoopback6 stands for ::1 in TCP, because the host has only IPv4. It is 127.255.255.6.
const raftboxLoopback6 = 0x7fffff06

// raftboxTCPIP returns an address of TCP as a number.
func raftboxTCPIP(ip IP) (uint32, bool) {
	if ip.Equal(IPv6loopback) {
		return raftboxLoopback6, true
	}
	return raftboxIP(ip)
}

// raftboxIP returns an address as a number. The addresses of IPv6 stand for those of IPv4, as far as they have a counterpart.
func raftboxIP(ip IP) (uint32, bool) {
	four := ip.To4()
	switch {
	case len(ip) == 0 || ip.IsUnspecified():
		return 0, true
	case four == nil && ip.IsLoopback():
		four = IPv4(127, 0, 0, 1).To4()
	case four == nil:
		return 0, false
	}
	return uint32(four[0])<<24 | uint32(four[1])<<16 | uint32(four[2])<<8 | uint32(four[3]), true
}

// raftboxNoSocket is the socket that a Control hook gets. It calls no function, because the host has no options to set on it.
type raftboxNoSocket struct{}

func (raftboxNoSocket) Control(func(uintptr)) error    { return nil }
func (raftboxNoSocket) Read(func(uintptr) bool) error  { return nil }
func (raftboxNoSocket) Write(func(uintptr) bool) error { return nil }

// raftboxControl calls the Control hook of a Dialer or a ListenConfig, which can refuse the socket.
func raftboxControl(ctx context.Context, network string, family int, laddr, raddr sockaddr,
	hook func(context.Context, string, string, syscall.RawConn) error) error {
	if hook == nil {
		return nil
	}
	version, address := "4", ""
	if family == syscall.AF_INET6 {
		version = "6"
	}
	if raddr != nil {
		address = raddr.String()
	} else if laddr != nil {
		address = laddr.String()
	}
	return hook(ctx, network[:len("tcp")]+version, address, raftboxNoSocket{})
}

// raftboxSocket listens at laddr, or connects to raddr if there is one.
func raftboxSocket(ctx context.Context, network string, laddr, raddr sockaddr) (*netFD, error) {
	if network == "udp" || network == "udp4" || network == "udp6" {
		return raftboxUDP(network, laddr, raddr)
	}
	var number int32
	call := "bind"
	if to, ok := raddr.(*TCPAddr); ok && to != nil {
		call = "connect"
		ip, ok := raftboxTCPIP(to.IP)
		if !ok {
			return nil, os.NewSyscallError(call, syscall.EHOSTUNREACH)
		}
		var own TCPAddr
		if from, ok := laddr.(*TCPAddr); ok && from != nil {
			own = *from
		}
		ownIP, ok := raftboxTCPIP(own.IP)
		if !ok {
			return nil, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
		}
		if ip == raftboxLoopback6 && ownIP == 0 {
			ownIP = ip
		}
		number = raftboxDial(ownIP, uint32(own.Port), ip, uint32(to.Port))
	} else if at, ok := laddr.(*TCPAddr); ok && at != nil {
		ip, ok := raftboxTCPIP(at.IP)
		if !ok {
			return nil, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
		}
		number = raftboxListen(ip, uint32(at.Port))
	} else {
		number = raftboxListen(0, 0)
	}
	fd, err := raftboxOpened(ctx, network, call, number)
	if err != nil {
		return nil, err
	}
	return raftboxNamed(fd), nil
}

// raftboxUnix does the same for a Unix socket.
func raftboxUnix(ctx context.Context, laddr, raddr sockaddr) (*netFD, error) {
	own, peer, call := &UnixAddr{Name: "@", Net: "unix"}, &UnixAddr{Name: "@", Net: "unix"}, "bind"
	path := ""
	if to, ok := raddr.(*UnixAddr); ok && to != nil {
		peer, path, call = to, to.Name, "connect"
	} else if at, ok := laddr.(*UnixAddr); ok && at != nil {
		own, path = at, at.Name
	}
	fd, err := raftboxOpened(ctx, "unix", call, raftboxOpenUnix(unsafe.StringData(path), uint32(len(path)), call == "bind"))
	if err == nil {
		fd.setAddr(own, peer)
	}
	return fd, err
}

// raftboxOpened completes a call that has returned a descriptor, or a negative error number.
func raftboxOpened(ctx context.Context, network, call string, number int32) (*netFD, error) {
	if number < 0 {
		return nil, os.NewSyscallError(call, syscall.Errno(-number))
	}
	fd := newFD(network, int(number))
	err := fd.init()
	if err == nil && call == "connect" {
		err = raftboxAwait(ctx, fd)
	}
	if err != nil {
		fd.Close()
		return nil, err
	}
	return fd, nil
}

// raftboxAccepted sets the addresses of a connection that a listener has accepted.
func raftboxAccepted(fd *netFD, listener Addr) *netFD {
	if _, ok := listener.(*UnixAddr); !ok {
		return raftboxNamed(fd)
	}
	fd.net = "unix"
	fd.setAddr(listener, &UnixAddr{Name: "@", Net: "unix"})
	return fd
}

// raftboxAwait waits until the peer answers, or the context ends.
func raftboxAwait(ctx context.Context, fd *netFD) error {
	if deadline, ok := ctx.Deadline(); ok {
		fd.pfd.SetWriteDeadline(deadline)
	}
	stop := context.AfterFunc(ctx, func() { fd.pfd.SetWriteDeadline(time.Unix(1, 0)) })
	err := fd.pfd.WaitWrite()
	if !stop() && ctx.Err() != nil {
		return mapErr(ctx.Err())
	}
	if err != nil {
		return err
	}
	if errno := raftboxConnected(int32(fd.pfd.Sysfd)); errno != 0 {
		return os.NewSyscallError("connect", syscall.Errno(errno))
	}
	return fd.pfd.SetWriteDeadline(time.Time{})
}

// raftboxNamed sets the addresses of a connection.
func raftboxNamed(fd *netFD) *netFD {
	fd.setAddr(raftboxEnd(fd, 0), raftboxEnd(fd, 1))
	return fd
}

// raftboxEnd returns the address of one end of a connection.
func raftboxEnd(fd *netFD, isRemote uint32) *TCPAddr {
	address := raftboxAddress(int32(fd.pfd.Sysfd), isRemote)
	ip := IPv4(byte(address>>40), byte(address>>32), byte(address>>24), byte(address>>16)).To4()
	if address>>16 == raftboxLoopback6 {
		ip = IPv6loopback
	} else if address>>16 == 0 && fd.net != "tcp4" && fd.net != "udp4" {
		// A listener for all addresses has this one on Linux.
		ip = IPv6unspecified
	}
	return &TCPAddr{IP: ip, Port: int(address & 0xffff)}
}
