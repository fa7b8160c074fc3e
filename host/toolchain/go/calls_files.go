// The system calls on open files. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

//go:wasmimport wasi_snapshot_preview1 fd_allocate
func raftboxAllocate(fd int32, offset, length uint64) Errno

// raftboxAccess returns O_RDONLY, O_WRONLY or O_RDWR, or a negative error number. It fails with ESPIPE for pipes and sockets.
//
//go:wasmimport raftbox access
func raftboxAccess(fd int32) int32

// raftboxRoom returns the free bytes of the disk, or all.
//
//go:wasmimport raftbox room
func raftboxRoom(isFree bool) uint64

// raftboxLock sets a lock, or finds the one that is in its way. It never waits. The owner is 0 for flock, 1 for a process and 2 for
// a descriptor. The start of the range counts from that of the file.
//
//go:wasmimport raftbox lock
//go:noescape
func raftboxLock(fd int32, owner uint32, onlyAsks bool, lock unsafe.Pointer) Errno

// RaftboxSync and RaftboxAwait let other goroutines run during a sync. The first returns a descriptor for the second, 0 if there is
// nothing to wait for, or a negative error number. Package internal/poll sets the second.
//
//go:wasmimport raftbox sync
func RaftboxSync(fd int32) int32

var RaftboxAwait func(answer int32) error

const (
	// raftboxDirect is O_DIRECT among the flags of WASI.
	raftboxDirect = 0x100

	raftboxKeepSize, raftboxPunchHole, raftboxZeroRange      = 1, 2, 16
	raftboxGetOwnLock, raftboxSetOwnLock, raftboxWaitOwnLock = 36, 37, 38
	raftboxPreadv2, raftboxPwritev2                          = 286, 287
)

func Close(fd int) error {
	delete(raftboxKeptOnExec, fd)
	raftboxForget(fd)
	return wasiClose(fd)
}

func Fsync(fd int) error {
	if _, err := raftboxResult(raftboxAccess(int32(fd))); err == ESPIPE {
		return EINVAL
	}
	return raftboxSynced(RaftboxSync(int32(fd)))
}

func raftboxSynced(answer int32) error {
	if _, err := raftboxResult(answer); answer <= 0 {
		return err
	}
	return RaftboxAwait(answer)
}

func raftboxFileCall(trap uintptr, a *raftboxArgs) (int, error) {
	fd := a.int(0)
	switch trap {
	case SYS_READ:
		return Read(fd, a.bytes(1, 2))
	case SYS_WRITE:
		return Write(fd, a.bytes(1, 2))
	case SYS_PREAD64:
		return Pread(fd, a.bytes(1, 2), int64(a[3]))
	case SYS_PWRITE64:
		return Pwrite(fd, a.bytes(1, 2), int64(a[3]))
	case SYS_READV, SYS_WRITEV:
		return raftboxVector(a, trap == SYS_WRITEV, -1)
	case SYS_PREADV, SYS_PWRITEV:
		return raftboxVector(a, trap == SYS_PWRITEV, int64(a[3]))
	case raftboxPreadv2, raftboxPwritev2:
		const syncs = 2 | 4
		count, err := raftboxVector(a, trap == raftboxPwritev2, int64(a[3]))
		if err == nil && trap == raftboxPwritev2 && a[5]&syncs != 0 {
			err = Fsync(fd)
		}
		return count, err
	case SYS_LSEEK:
		at, err := Seek(fd, int64(a[1]), a.int(2))
		return int(at), err
	case SYS_CLOSE:
		return 0, Close(fd)
	case SYS_FSYNC, SYS_FDATASYNC:
		return 0, Fsync(fd)
	case SYS_SYNC_FILE_RANGE, SYS_FADVISE64, SYS_READAHEAD:
		// None of them makes anything durable.
		_, err := raftboxResult(raftboxAccess(int32(fd)))
		if err == nil && (int64(a[2]) < 0 || trap != SYS_READAHEAD && a[3] > 7) {
			err = EINVAL
		}
		return 0, err
	case SYS_FTRUNCATE:
		return 0, Ftruncate(fd, int64(a[1]))
	case SYS_FALLOCATE:
		return 0, raftboxFallocate(fd, a.int(1), int64(a[2]), int64(a[3]))
	case SYS_FSTAT:
		var st Stat_t
		return 0, st.copyTo(a[1], Fstat(fd, &st))
	case SYS_FSTATFS:
		return 0, raftboxStatfs(a[1], "", Fstat(fd, &Stat_t{}))
	case SYS_FCHMOD:
		return 0, Fchmod(fd, uint32(a[1]))
	case SYS_FCHOWN:
		return 0, Fchown(fd, a.int(1), a.int(2))
	case SYS_GETDENTS64:
		return raftboxEntries(fd, a.bytes(1, 2))
	case SYS_FLOCK:
		return 0, raftboxFlock(fd, a.int(1))
	case SYS_FCNTL:
		return raftboxControl(fd, a.int(1), a[2])
	case SYS_FCHDIR:
		return 0, Fchdir(fd)
	}
	return raftboxStreamCall(trap, a)
}

// raftboxVector reads or writes several buffers in one piece. A negative offset is that of the descriptor.
func raftboxVector(a *raftboxArgs, writes bool, offset int64) (count int, err error) {
	var all []byte
	parts := unsafe.Slice(raftboxAt[Iovec](a[1]), a[2])
	for _, part := range parts {
		all = append(all, unsafe.Slice(part.Base, part.Len)...)
	}
	switch fd := a.int(0); {
	case writes && offset < 0:
		return Write(fd, all)
	case writes:
		return Pwrite(fd, all, offset)
	case offset < 0:
		count, err = Read(fd, all)
	default:
		count, err = Pread(fd, all, offset)
	}
	all = all[:max(count, 0)]
	for _, part := range parts {
		all = all[copy(unsafe.Slice(part.Base, part.Len), all):]
	}
	return count, err
}

func raftboxFallocate(fd, mode int, offset, length int64) error {
	access, err := raftboxResult(raftboxAccess(int32(fd)))
	switch {
	case err != nil:
		return err
	case offset < 0 || length <= 0:
		return EINVAL
	case mode&^raftboxKeepSize != 0 && mode != raftboxPunchHole|raftboxKeepSize && mode&^raftboxKeepSize != raftboxZeroRange:
		return EOPNOTSUPP
	case access == O_RDONLY:
		return EBADF
	}
	if mode&^raftboxKeepSize != 0 {
		var st Stat_t
		err = Fstat(fd, &st)
		flags, _ := fd_fdstat_get_flags(fd)
		fd_fdstat_set_flags(int32(fd), flags&^raftboxDirect)
		zeros := make([]byte, min(length, 1<<20))
		for at, end := offset, min(offset+length, st.Size); at < end && err == nil; at += int64(len(zeros)) {
			_, err = Pwrite(fd, zeros[:min(end-at, int64(len(zeros)))], at)
		}
		fd_fdstat_set_flags(int32(fd), flags)
	}
	if err != nil || mode&raftboxKeepSize != 0 {
		return err
	}
	return errnoErr(raftboxAllocate(int32(fd), uint64(offset), uint64(length)))
}

func raftboxStatfs(address uintptr, path string, err error) error {
	const block, ext4, proc, sys = 4096, 0xef53, 0x9fa0, 0x62656572
	if err != nil {
		return err
	}
	disk := Statfs_t{Bsize: block, Frsize: block, Namelen: 255}
	switch path += "/"; {
	case len(path) > 5 && path[:6] == "/proc/":
		disk.Type = proc
	case len(path) > 4 && path[:5] == "/sys/":
		disk.Type = sys
	default:
		disk.Type, disk.Blocks, disk.Bfree = ext4, raftboxRoom(false)/block, raftboxRoom(true)/block
		disk.Bavail, disk.Files, disk.Ffree = disk.Bfree, 1<<20, 1<<20
	}
	*raftboxAt[Statfs_t](address) = disk
	return nil
}

// raftboxEntries lists a folder, without . and .. . The offset of the descriptor counts its entries.
func raftboxEntries(fd int, room []byte) (int, error) {
	const head, wasiHead = 19, 24
	kinds := [...]byte{FILETYPE_CHARACTER_DEVICE: DT_CHR, FILETYPE_DIRECTORY: DT_DIR, FILETYPE_REGULAR_FILE: DT_REG, FILETYPE_SYMBOLIC_LINK: DT_LNK}
	next, err := Seek(fd, 0, 1)
	filled, found := 0, make([]byte, wasiHead+256)
	for err == nil {
		var length int
		if length, err = ReadDir(fd, found, uint64(next)); length == 0 {
			break
		}
		entry := (*WASIDirent)(unsafe.Pointer(&found[0]))
		name := found[wasiHead:][:entry.Namlen]
		if length = (head + len(name) + 8) &^ 7; length > len(room)-filled {
			if filled == 0 {
				return 0, EINVAL
			}
			break
		}
		own := Dirent{Ino: entry.Ino, Off: int64(entry.Next), Reclen: uint16(length), Type: kinds[entry.Type]}
		bytes := unsafe.Slice((*byte)(unsafe.Pointer(&own)), unsafe.Sizeof(own))
		copy(bytes[head:], name)
		filled, next = filled+copy(room[filled:], bytes[:length]), own.Off
	}
	if err == nil {
		_, err = Seek(fd, next, 0)
	}
	return filled, err
}

func raftboxSetLock(fd int, owner uint32, waits bool, lock *Flock_t) error {
	timeout := int64(0)
	if waits {
		timeout = -1
	}
	_, err := raftboxRetry(timeout, func() (int, error) {
		return 0, errnoErr(raftboxLock(int32(fd), owner, false, unsafe.Pointer(lock)))
	})
	return err
}

func raftboxFlock(fd, how int) error {
	kind, ok := map[int]int16{LOCK_SH: F_RDLCK, LOCK_EX: F_WRLCK, LOCK_UN: F_UNLCK}[how&^LOCK_NB]
	if !ok {
		return EINVAL
	}
	return raftboxSetLock(fd, 0, how&LOCK_NB == 0, &Flock_t{Type: kind})
}

func raftboxControl(fd, command int, argument uintptr) (int, error) {
	flags, err := fd_fdstat_get_flags(fd)
	if err != nil {
		return 0, err
	}
	pairs := [...][2]int{{O_APPEND, FDFLAG_APPEND}, {O_NONBLOCK, FDFLAG_NONBLOCK}, {O_DIRECT, raftboxDirect}, {O_DSYNC, FDFLAG_DSYNC}, {O_SYNC, FDFLAG_SYNC}}
	switch command {
	case F_DUPFD, F_DUPFD_CLOEXEC:
		return raftboxDup(fd, int(argument), command == F_DUPFD)
	case F_GETPIPE_SZ, F_SETPIPE_SZ:
		if raftboxPeek(int32(fd), nil, 0) < 0 {
			return 0, EBADF
		} else if command == F_SETPIPE_SZ && argument > raftboxPipeBytes {
			// As for a user who has reached the limit for all pipes.
			return 0, EPERM
		}
		return raftboxPipeBytes, nil
	case F_GETFD:
		if raftboxKeptOnExec[fd] {
			return 0, nil
		}
		return FD_CLOEXEC, nil
	case F_SETFD:
		raftboxKeepOnExec(fd, argument&FD_CLOEXEC == 0)
		return 0, nil
	case F_GETFL:
		mode, err := raftboxResult(raftboxAccess(int32(fd)))
		if err != nil {
			return raftboxResult(raftboxStreamFlags(int32(fd)))
		}
		for _, pair := range pairs {
			if int(flags)&pair[1] != 0 {
				mode |= pair[0]
			}
		}
		return mode, nil
	case F_SETFL:
		for _, pair := range pairs[:3] {
			if flags &^= uint32(pair[1]); int(argument)&pair[0] != 0 {
				flags |= uint32(pair[1])
			}
		}
		fd_fdstat_set_flags(int32(fd), flags)
		return 0, SetNonblock(fd, argument&O_NONBLOCK != 0)
	case F_GETLK, F_SETLK, F_SETLKW:
		return 0, raftboxLockRange(fd, 1, command-F_GETLK, raftboxAt[Flock_t](argument))
	case raftboxGetOwnLock, raftboxSetOwnLock, raftboxWaitOwnLock:
		return 0, raftboxLockRange(fd, 2, command-raftboxGetOwnLock, raftboxAt[Flock_t](argument))
	}
	return 0, raftboxLacks
}

// raftboxLockRange asks for a lock (0), sets it (1), or waits until it can (2).
func raftboxLockRange(fd int, owner uint32, action int, wanted *Flock_t) error {
	lock, from := *wanted, Stat_t{}
	switch lock.Whence {
	case 0:
	case 1:
		from.Size, _ = Seek(fd, 0, 1)
	case 2:
		Fstat(fd, &from)
	default:
		return EINVAL
	}
	lock.Whence, lock.Start, lock.Len = 0, from.Size+lock.Start+min(lock.Len, 0), max(lock.Len, -lock.Len)
	if action > 0 {
		return raftboxSetLock(fd, owner, action == 2, &lock)
	}
	err := errnoErr(raftboxLock(int32(fd), owner, true, unsafe.Pointer(&lock)))
	if wanted.Type = lock.Type; lock.Type != F_UNLCK {
		*wanted = lock
	}
	return err
}
