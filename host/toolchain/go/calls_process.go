// The system calls on the process, its machine and its clock. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

// raftboxLimits has the limits that a program has set. Only RLIMIT_AS has an effect, on mappings.
var raftboxLimits = [16]*Rlimit{RLIMIT_NOFILE: {1 << 20, 1 << 20}, RLIMIT_STACK: {8 << 20, ^uint64(0)}}

func raftboxLimit(which uintptr, next, last *Rlimit) error {
	if which >= uintptr(len(raftboxLimits)) || next != nil && next.Cur > next.Max {
		return EINVAL
	}
	now := Rlimit{^uint64(0), ^uint64(0)}
	if raftboxLimits[which] != nil {
		now = *raftboxLimits[which]
	}
	if next != nil {
		raftboxLimits[which] = &Rlimit{next.Cur, next.Max}
	}
	if last != nil {
		*last = now
	}
	return nil
}

func Setrlimit(which int, limit *Rlimit) error { return raftboxLimit(uintptr(which), limit, nil) }

func raftboxClock(clock uintptr) (Timespec, error) {
	const realtimeCoarse, last = 5, 7
	id, now := clockMonotonic, timestamp(0)
	if clock > last {
		return Timespec{}, EINVAL
	} else if clock == 0 || clock == realtimeCoarse {
		id = clockRealtime
	}
	errno := clock_time_get(id, 1, &now)
	return NsecToTimespec(int64(now)), errnoErr(errno)
}

func raftboxProcessCall(trap uintptr, a *raftboxArgs) (result int, err error) {
	const getrandom = 278
	switch trap {
	case SYS_GETUID, SYS_GETEUID, SYS_GETGID, SYS_GETEGID:
		return raftboxUser, nil
	case SYS_UMASK:
		return Umask(a.int(0)), nil
	case SYS_SETUID, SYS_SETGID:
		return 0, raftboxChown(nil, a.int(0), -1)
	case SYS_EXIT_GROUP:
		Exit(a.int(0))
	case SYS_GETRLIMIT:
		return 0, raftboxLimit(a[0], nil, raftboxAt[Rlimit](a[1]))
	case SYS_SETRLIMIT:
		return 0, raftboxLimit(a[0], raftboxAt[Rlimit](a[1]), nil)
	case SYS_PRLIMIT64:
		if a[0] != 0 && a.int(0) != Getpid() {
			return 0, raftboxLacks
		}
		return 0, raftboxLimit(a[1], raftboxAt[Rlimit](a[2]), raftboxAt[Rlimit](a[3]))
	case SYS_GETRUSAGE:
		*raftboxAt[Rusage](a[1]) = Rusage{Maxrss: 64 << 10}
	case SYS_SYSINFO:
		*raftboxAt[Sysinfo_t](a[0]) = Sysinfo_t{Uptime: 100, Totalram: raftboxMemory, Freeram: raftboxMemory / 2, Procs: 1, Unit: 1}
	case SYS_UNAME:
		name, _ := Sysctl("kern.hostname")
		*raftboxAt[Utsname](a[0]) = Utsname{}
		for place, text := range [...]string{"Linux", name, "6.1.0", "#1", "aarch64", "(none)"} {
			copy(raftboxAt[[6][65]byte](a[0])[place][:64], text)
		}
	case SYS_SCHED_GETAFFINITY:
		clear(a.bytes(2, 1))
		return copy(a.bytes(2, 1), "\x01\x00\x00\x00\x00\x00\x00\x00"), nil
	case SYS_SCHED_SETAFFINITY:
		if a[1] == 0 || a.bytes(2, 1)[0]&1 == 0 {
			return 0, EINVAL
		}
	case SYS_GETPRIORITY:
		return 20, nil
	case SYS_SETPRIORITY:
	case SYS_SCHED_YIELD:
		raftboxSleep(1)
	case SYS_NANOSLEEP:
		raftboxSleep(raftboxAt[Timespec](a[0]).Nano())
	case SYS_CLOCK_NANOSLEEP:
		const threadTime, absolute = 3, 1
		now, err := raftboxClock(a[0])
		if err != nil || a[0] == threadTime {
			return 0, EINVAL
		}
		raftboxSleep(raftboxAt[Timespec](a[2]).Nano() - now.Nano()*int64(a[1]&absolute))
	case SYS_CLOCK_GETTIME:
		*raftboxAt[Timespec](a[1]), err = raftboxClock(a[0])
	case SYS_GETTIMEOFDAY:
		err = Gettimeofday(raftboxAt[Timeval](a[0]))
	case getrandom:
		return int(a[1]), RandomGet(a.bytes(0, 1))
	default:
		err = raftboxLacks
	}
	return 0, err
}
