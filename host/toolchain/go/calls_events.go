// The system calls that wait for events: inotify, epoll, poll and select. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

// raftboxWatcher returns a new pipe that gets the events of inotify.
//
//go:wasmimport raftbox open_watcher
func raftboxWatcher() int32

// raftboxWatch returns the number of the watch of a file, or a negative error number.
//
//go:wasmimport raftbox add_watch
func raftboxWatch(fd int32, inode uint64, mask uint32) int32

//go:wasmimport raftbox remove_watch
func raftboxUnwatch(fd, watch int32) Errno

//go:wasmimport raftbox poll_events
func raftboxEvents(fd int32) uint32

// raftboxInterest is a descriptor that an epoll waits for.
type raftboxInterest struct {
	epoll, fd int
	event     EpollEvent
}

var raftboxInterests []raftboxInterest

func raftboxDropInterests(is func(raftboxInterest) bool) (found bool) {
	kept := raftboxInterests[:0]
	for _, interest := range raftboxInterests {
		if !is(interest) {
			kept = append(kept, interest)
		}
	}
	found, raftboxInterests = len(kept) < len(raftboxInterests), kept
	return found
}

// raftboxForget is for a descriptor that is closed.
func raftboxForget(fd int) {
	raftboxDropInterests(func(interest raftboxInterest) bool { return interest.epoll == fd || interest.fd == fd })
}

// raftboxReady returns those of the wanted events that a descriptor has. Their numbers are the same for poll and epoll.
func raftboxReady(fd int, wanted uint32) uint32 {
	const invalid = 32
	return raftboxEvents(int32(fd)) & (wanted | EPOLLERR | EPOLLHUP | invalid)
}

// raftboxCount waits until something is ready, and returns how many are.
func raftboxCount(timeout int64, count func() int) (int, error) {
	ready, _ := raftboxRetry(timeout, func() (int, error) {
		if ready := count(); ready > 0 {
			return ready, nil
		}
		return 0, EAGAIN
	})
	return ready, nil
}

func raftboxEventCall(trap uintptr, a *raftboxArgs) (int, error) {
	switch trap {
	case SYS_INOTIFY_INIT1:
		fd := int(raftboxWatcher())
		raftboxSetBlocking(int32(fd), a[0]&IN_NONBLOCK == 0)
		return fd, nil
	case SYS_INOTIFY_ADD_WATCH:
		flags := uintptr(0)
		if a[2]&IN_DONT_FOLLOW != 0 {
			flags = _AT_SYMLINK_NOFOLLOW
		}
		st, err := raftboxBelow(_AT_FDCWD, a.text(1)).stat(flags)
		if err != nil {
			return 0, err
		}
		return raftboxResult(raftboxWatch(int32(a[0]), st.Ino, uint32(a[2])))
	case SYS_INOTIFY_RM_WATCH:
		return 0, errnoErr(raftboxUnwatch(int32(a[0]), int32(a[1])))
	case SYS_EPOLL_CREATE1:
		return Open("/dev/null", O_RDONLY, 0)
	case SYS_EPOLL_CTL:
		return 0, raftboxEpollControl(a.int(0), a.int(1), a.int(2), raftboxAt[EpollEvent](a[3]))
	case SYS_EPOLL_PWAIT:
		room := unsafe.Slice(raftboxAt[EpollEvent](a[1]), a.int(2))
		return raftboxCount(int64(a.int(3))*1e6, func() (count int) {
			for _, interest := range raftboxInterests {
				if interest.epoll == a.int(0) && count < len(room) {
					if interest.event.Events = raftboxReady(interest.fd, interest.event.Events); interest.event.Events != 0 {
						room[count], count = interest.event, count+1
					}
				}
			}
			return count
		})
	case SYS_PPOLL:
		all, timeout := unsafe.Slice(raftboxAt[pollFd](a[0]), a[1]), int64(-1)
		if a[2] != 0 {
			timeout = raftboxAt[Timespec](a[2]).Nano()
		}
		return raftboxCount(timeout, func() (count int) {
			for place, one := range all {
				if all[place].Revents = 0; one.Fd >= 0 {
					all[place].Revents = int16(raftboxReady(int(one.Fd), uint32(one.Events)))
				}
				count += int(min(all[place].Revents, 1))
			}
			return count
		})
	case SYS_PSELECT6:
		return raftboxSelect(a)
	}
	return 0, raftboxLacks
}

func raftboxSelect(a *raftboxArgs) (int, error) {
	const invalid = 32
	var found [3]FdSet
	timeout, isBad := int64(-1), false
	if a[4] != 0 {
		timeout = raftboxAt[Timespec](a[4]).Nano()
	}
	ready, _ := raftboxCount(timeout, func() (count int) {
		for kind, wanted := range [...]uint32{EPOLLIN | EPOLLHUP | EPOLLERR, EPOLLOUT | EPOLLERR, EPOLLPRI} {
			for fd := 0; fd < min(a.int(0), 1024) && a[1+kind] != 0; fd++ {
				if events := raftboxEvents(int32(fd)); raftboxAt[FdSet](a[1+kind]).Bits[fd/64]>>(fd%64)&1 != 0 && events&(wanted|invalid) != 0 {
					found[kind].Bits[fd/64] |= 1 << (fd % 64)
					count, isBad = count+1, isBad || events == invalid
				}
			}
		}
		return count
	})
	if isBad {
		return 0, EBADF
	}
	for kind, set := range found {
		if a[1+kind] != 0 {
			*raftboxAt[FdSet](a[1+kind]) = set
		}
	}
	return ready, nil
}

func raftboxEpollControl(epoll, action, fd int, event *EpollEvent) error {
	const edge = 1 << 31
	if action != EPOLL_CTL_DEL && event.Events&(edge|EPOLLONESHOT) != 0 {
		return raftboxLacks
	}
	is := func(interest raftboxInterest) bool { return interest.epoll == epoll && interest.fd == fd }
	if action == EPOLL_CTL_ADD {
		for _, interest := range raftboxInterests {
			if is(interest) {
				return EEXIST
			}
		}
	} else if !raftboxDropInterests(is) {
		return ENOENT
	}
	if action != EPOLL_CTL_DEL {
		raftboxInterests = append(raftboxInterests, raftboxInterest{epoll, fd, *event})
	}
	return nil
}
