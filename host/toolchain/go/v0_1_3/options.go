// Options of connections, and the interfaces of the machine. An overlay adds this file to Go's package net.

//go:build wasip1

package net

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// raftboxPorts is the number below the ports that the system gives out.
const raftboxPorts = 32767

func init() {
	nextPortCounter.Store(raftboxPorts)
}

// raftboxState is the state of a connection inside the process, beyond that of Go.
type raftboxState struct {
	isClosed atomic.Bool
	// wasReset tells that the peer has refused a write, as it is closed.
	wasReset atomic.Bool
}

// Close fails if the connection is closed already.
func (fd *netFD) Close() error {
	if fd.fakeNetFD != nil && fd.isClosed.Swap(true) {
		return errClosed
	}
	return fd.wasiClose()
}

// Write writes to the peer. If that is closed, it refuses the first write, and the next ones fail.
func (ffd *fakeNetFD) Write(p []byte) (int, error) {
	if ffd.isClosed.Load() {
		return 0, errClosed
	}
	if ffd.peer != nil && ffd.peer.fakeNetFD != nil && ffd.peer.isClosed.Load() {
		state := ffd.peer.queue.get()
		ffd.peer.queue.put(state)
		if state.writeClosed || ffd.wasReset.Swap(true) {
			return 0, os.NewSyscallError("write", syscall.EPIPE)
		}
		return len(p), nil
	}
	n, err := ffd.wasiWrite(p)
	if err == ErrClosed && !ffd.isClosed.Load() {
		err = os.NewSyscallError("write", syscall.EPIPE)
	}
	return n, err
}

// raftboxRefused returns the error if nobody listens at an address. The socket of a closed listener is no file any more.
func raftboxRefused(address sockaddr) error {
	if _, isUnix := address.(*UnixAddr); isUnix {
		return syscall.ENOENT
	}
	return syscall.ECONNREFUSED
}

// raftboxOption sets an option of a connection, and returns an error number.
//
//go:wasmimport raftbox option
//go:noescape
func raftboxOption(fd int32, option uint32, value uint64) uint32

// The options. Times are in nanoseconds.
const (
	raftboxKeepAlive = 1 + iota
	raftboxIdle
	raftboxInterval
	raftboxCount
	raftboxLinger // seconds and 1, or 0 for none
	raftboxNoDelay
	raftboxReadBuffer
	raftboxWriteBuffer
)

// raftboxSet sets an option. Go's own network inside the process does not need it.
func raftboxSet(fd *netFD, option uint32, value uint64) error {
	if fd.fakeNetFD != nil {
		return fd.fakeNetFD.raftboxCheck()
	}
	var errno uint32
	err := fd.pfd.RawControl(func(number uintptr) { errno = raftboxOption(int32(number), option, value) })
	if errno != 0 {
		return os.NewSyscallError("setsockopt", syscall.Errno(errno))
	}
	return err
}

// raftboxCheck fails if the connection is closed.
func (ffd *fakeNetFD) raftboxCheck() error {
	if ffd.isClosed.Load() {
		return errClosed
	}
	return nil
}

func raftboxNumber(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

func setKeepAlive(fd *netFD, keepalive bool) error {
	return raftboxSet(fd, raftboxKeepAlive, raftboxNumber(keepalive))
}

func setNoDelay(fd *netFD, noDelay bool) error {
	return raftboxSet(fd, raftboxNoDelay, raftboxNumber(noDelay))
}

// raftboxTime sets an option that is a time. As on Linux, 0 means the default of Go, and a negative time changes nothing.
func raftboxTime(fd *netFD, option uint32, d, otherwise time.Duration) error {
	if d == 0 {
		d = otherwise
	}
	if d < 0 {
		return nil
	}
	return raftboxSet(fd, option, uint64(d))
}

func setKeepAliveIdle(fd *netFD, d time.Duration) error {
	return raftboxTime(fd, raftboxIdle, d, defaultTCPKeepAliveIdle)
}

func setKeepAliveInterval(fd *netFD, d time.Duration) error {
	return raftboxTime(fd, raftboxInterval, d, defaultTCPKeepAliveInterval)
}

func setKeepAliveCount(fd *netFD, n int) error {
	return raftboxTime(fd, raftboxCount, time.Duration(n), defaultTCPKeepAliveCount)
}

func setLinger(fd *netFD, sec int) error {
	if fd.fakeNetFD != nil {
		return wasisetLinger(fd, sec)
	}
	return raftboxSet(fd, raftboxLinger, uint64(max(sec, -1)+1))
}

func setReadBuffer(fd *netFD, bytes int) error {
	if fd.fakeNetFD != nil {
		return wasisetReadBuffer(fd, bytes)
	}
	return raftboxSet(fd, raftboxReadBuffer, uint64(max(bytes, 0)))
}

func setWriteBuffer(fd *netFD, bytes int) error {
	return raftboxSet(fd, raftboxWriteBuffer, uint64(max(bytes, 0)))
}

// raftboxInterfaces returns the interfaces of the machine, with their addresses. In a cluster /etc/hosts has the address.
func raftboxInterfaces() ([]Interface, []*IPNet) {
	loopback := Interface{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagLoopback | FlagRunning}
	interfaces := []Interface{loopback}
	addresses := []*IPNet{{IP: IPv4(127, 0, 0, 1), Mask: CIDRMask(8, 32)}}
	name, err := os.Hostname()
	if err != nil {
		return interfaces, addresses
	}
	hosts, _ := lookupStaticHost(name)
	for _, host := range hosts {
		if ip := ParseIP(host).To4(); ip != nil && !ip.IsLoopback() {
			hardware := HardwareAddr{2, 0, ip[0], ip[1], ip[2], ip[3]}
			flags := FlagUp | FlagBroadcast | FlagMulticast | FlagRunning
			interfaces = append(interfaces, Interface{Index: 2, MTU: 1500, Name: "eth0", HardwareAddr: hardware, Flags: flags})
			addresses = append(addresses, &IPNet{IP: ip, Mask: CIDRMask(16, 32)})
			break
		}
	}
	return interfaces, addresses
}

func interfaceTable(ifindex int) ([]Interface, error) {
	interfaces, _ := raftboxInterfaces()
	if ifindex == 0 {
		return interfaces, nil
	}
	if ifindex > len(interfaces) {
		return nil, nil
	}
	return interfaces[ifindex-1 : ifindex], nil
}

func interfaceAddrTable(ifi *Interface) ([]Addr, error) {
	_, addresses := raftboxInterfaces()
	var found []Addr
	for index, address := range addresses {
		if ifi == nil || ifi.Index == index+1 {
			found = append(found, address)
		}
	}
	return found, nil
}
