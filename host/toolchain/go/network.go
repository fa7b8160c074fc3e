// The parts of package net that use netlink, splice and a server for names on Linux. An overlay adds this file to that package.

//go:build wasip1

package net

import (
	"context"
	"internal/poll"
	"io"
	"net/netip"
	"os"
	"time"
)

// lookupOrder lets a resolver with its own Dial ask for a name that /etc/hosts lacks.
func (c *conf) lookupOrder(r *Resolver, hostname string) (hostLookupOrder, *dnsConfig) {
	order, config := c.wasilookupOrder(r, hostname)
	if order == hostLookupFiles && r != nil && r.Dial != nil {
		order = hostLookupFilesDNS
	}
	return order, config
}

// raftboxUnknownName returns the error that a question to a server would have.
func raftboxUnknownName(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return mapErr(err)
	}
	return errNoSuchHost
}

// raftboxLookUp returns 0 if a lookup gets this address, one of the two errors below, or the milliseconds until it must ask again.
//
//go:wasmimport raftbox look_up
func raftboxLookUp(ip, waited uint32) int32

const raftboxNotFound, raftboxTimedOut = -1, -2

func (r *Resolver) lookupHost(ctx context.Context, host string) ([]string, error) {
	found, err := r.wasilookupHost(ctx, host)
	if len(found) > 0 {
		address, _ := netip.ParseAddr(found[0])
		if err := raftboxAwaitAnswer(ctx, address); err != nil {
			return nil, newDNSError(err, host, "")
		}
	}
	return found, err
}

func (r *Resolver) lookupIP(ctx context.Context, network, host string) ([]IPAddr, error) {
	found, err := r.wasilookupIP(ctx, network, host)
	if len(found) > 0 {
		address, _ := netip.AddrFromSlice(found[0].IP)
		if err := raftboxAwaitAnswer(ctx, address.Unmap()); err != nil {
			return nil, newDNSError(err, host, "")
		}
	}
	return found, err
}

// raftboxAwaitAnswer waits as long as a fault holds up the lookup of a name with this address, and returns its error.
func raftboxAwaitAnswer(ctx context.Context, address netip.Addr) error {
	if !address.Is4() {
		return nil
	}
	bytes := address.As4()
	ip := uint32(bytes[0])<<24 | uint32(bytes[1])<<16 | uint32(bytes[2])<<8 | uint32(bytes[3])
	for waited := uint32(0); ; {
		pause := raftboxLookUp(ip, waited)
		switch pause {
		case 0:
			return nil
		case raftboxNotFound:
			return errNoSuchHost
		case raftboxTimedOut:
			return os.ErrDeadlineExceeded
		}
		select {
		case <-ctx.Done():
			return mapErr(ctx.Err())
		case <-time.After(time.Duration(pause) * time.Millisecond):
			waited += uint32(pause)
		}
	}
}

// raftboxSplice copies up to remain bytes from one connection to another.
func raftboxSplice(to, from *poll.FD, remain int64) (written int64, handled bool, err error) {
	room := make([]byte, min(remain, 32<<10))
	for written < remain && err == nil {
		var count int
		if count, err = from.Read(room[:min(remain-written, int64(len(room)))]); err == io.EOF {
			return written, true, nil
		} else if err == nil {
			count, err = to.Write(room[:count])
			written += int64(count)
		}
	}
	return written, true, err
}

// raftboxInterfaces returns the interfaces of the machine, with their addresses. In a cluster /etc/hosts has the address.
func raftboxInterfaces() ([]Interface, [][]Addr) {
	loopback := Interface{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagLoopback | FlagRunning}
	interfaces := []Interface{loopback}
	addresses := [][]Addr{{&IPNet{IP: IPv4(127, 0, 0, 1), Mask: CIDRMask(8, 32)}, &IPNet{IP: ParseIP("::1"), Mask: CIDRMask(128, 128)}}}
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
			addresses = append(addresses, []Addr{&IPNet{IP: ip.To16(), Mask: CIDRMask(16, 32)}})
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
	if ifindex < 0 || ifindex > len(interfaces) {
		return nil, nil
	}
	return interfaces[ifindex-1 : ifindex], nil
}

func interfaceAddrTable(ifi *Interface) ([]Addr, error) {
	_, addresses := raftboxInterfaces()
	var found []Addr
	for index, own := range addresses {
		if ifi == nil || ifi.Index == index+1 {
			found = append(found, own...)
		}
	}
	return found, nil
}
