// The system calls on paths. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

const raftboxRenameat2, raftboxFaccessat2 = 276, 439

// Stat_t begins with the fields of Linux. The host fills those of WASI, which Go's own packages read.
type Stat_t struct {
	Dev, Ino              uint64
	Mode, Nlink, Uid, Gid uint32
	Rdev, X__pad1         uint64
	Size                  int64
	Blksize, X__pad2      int32
	Blocks                int64
	Atim, Mtim, Ctim      Timespec
	X__glibc_reserved     [2]int32
	WASIStat
}

// copyTo writes the fields of Linux to an address, unless the call has failed.
func (st *Stat_t) copyTo(address uintptr, err error) error {
	type fields = [unsafe.Offsetof(st.WASIStat)]byte
	if err == nil {
		*raftboxAt[fields](address) = *(*fields)(unsafe.Pointer(st))
	}
	return err
}

// raftboxPath is a path below an open folder, as the host takes it.
type raftboxPath struct {
	folder int32
	text   *byte
	length size
}

func raftboxBelow(folder int, path string) raftboxPath {
	if path != "" && (folder == _AT_FDCWD || isAbs(path)) {
		root, text, length := preparePath(path)
		return raftboxPath{root, text, length}
	}
	if folder == _AT_FDCWD {
		folder = int(preopens[0].fd)
	}
	return raftboxPath{int32(folder), unsafe.StringData(path), size(len(path))}
}

// path returns the path whose folder is this argument, and whose text is the next one.
func (a *raftboxArgs) path(place int) raftboxPath { return raftboxBelow(a.int(place), a.text(place+1)) }

func raftboxFollows(flags uintptr) lookupflags {
	if flags&_AT_SYMLINK_NOFOLLOW != 0 {
		return 0
	}
	return LOOKUP_SYMLINK_FOLLOW
}

func (p raftboxPath) stat(flags uintptr) (*Stat_t, error) {
	st := new(Stat_t)
	if p.length == 0 && flags&_AT_EMPTY_PATH != 0 {
		return st, Fstat(int(p.folder), st)
	}
	errno := path_filestat_get(p.folder, raftboxFollows(flags), p.text, p.length, unsafe.Pointer(&st.WASIStat))
	setDefaultMode(st)
	return st, errnoErr(errno)
}

func Openat(folder int, path string, mode int, perm uint32) (int, error) {
	p := raftboxBelow(folder, path)
	return openat(p.folder, p.text, p.length, mode, perm)
}

func raftboxPathCall(trap uintptr, a *raftboxArgs) (int, error) {
	switch trap {
	case SYS_OPENAT:
		return Openat(a.int(0), a.text(1), a.int(2), uint32(a[3]))
	case SYS_FSTATAT:
		st, err := a.path(0).stat(a[3])
		return 0, st.copyTo(a[2], err)
	case SYS_STATFS:
		return 0, raftboxStatfs(a[1], a.text(0), Stat(a.text(0), &Stat_t{}))
	case SYS_FACCESSAT, raftboxFaccessat2:
		st, err := a.path(0).stat(a[3])
		if wanted := uint32(a[2]); err == nil && st.Mode>>6&wanted != wanted {
			err = EACCES
		}
		return 0, err
	case SYS_FCHMODAT:
		st, err := a.path(0).stat(0)
		if err != nil {
			return 0, err
		}
		return 0, raftboxChangeMode(st, uint32(a[2]))
	case SYS_FCHOWNAT:
		_, err := a.path(0).stat(a[4])
		return 0, raftboxChown(err, a.int(2), a.int(3))
	case SYS_TRUNCATE:
		return 0, Truncate(a.text(0), int64(a[1]))
	case SYS_CHDIR:
		return 0, Chdir(a.text(0))
	case SYS_GETCWD:
		if len(cwd) >= int(a[1]) {
			return 0, ERANGE
		}
		return copy(a.bytes(0, 1), cwd+"\x00"), nil
	case SYS_GETXATTR, SYS_LGETXATTR, SYS_FGETXATTR, SYS_SETXATTR, SYS_LSETXATTR, SYS_FSETXATTR, SYS_LISTXATTR, SYS_LLISTXATTR, SYS_FLISTXATTR:
		return 0, EOPNOTSUPP
	}
	return raftboxNameCall(trap, a)
}

// raftboxNameCall has the calls that WASI has with other arguments.
func raftboxNameCall(trap uintptr, a *raftboxArgs) (int, error) {
	var errno Errno
	switch trap {
	case SYS_MKDIRAT:
		p := a.path(0)
		raftboxCreates(uint32(a[2]))
		errno = path_create_directory(p.folder, p.text, p.length)
	case SYS_UNLINKAT:
		if p := a.path(0); a[2]&_AT_REMOVEDIR != 0 {
			errno = path_remove_directory(p.folder, p.text, p.length)
		} else {
			errno = path_unlink_file(p.folder, p.text, p.length)
		}
	case SYS_RENAMEAT, raftboxRenameat2:
		const noReplace = 1
		from, to := a.path(0), a.path(2)
		if trap == raftboxRenameat2 && a[4] > noReplace {
			return 0, EINVAL
		}
		if _, err := to.stat(_AT_SYMLINK_NOFOLLOW); err == nil && trap == raftboxRenameat2 && a[4] == noReplace {
			return 0, EEXIST
		}
		errno = path_rename(from.folder, from.text, from.length, to.folder, to.text, to.length)
	case SYS_LINKAT:
		from, to := a.path(0), a.path(2)
		errno = path_link(from.folder, 0, from.text, from.length, to.folder, to.text, to.length)
	case SYS_SYMLINKAT:
		target, p := a.text(0), a.path(1)
		errno = path_symlink(unsafe.StringData(target), size(len(target)), p.folder, p.text, p.length)
	case SYS_READLINKAT:
		var count size
		p := a.path(0)
		errno = path_readlink(p.folder, p.text, p.length, raftboxAt[byte](a[2]), size(a[3]), &count)
		return int(count), errnoErr(errno)
	case SYS_UTIMENSAT:
		const now, omit = 1<<30 - 1, 1<<30 - 2
		p, changed, how := a.path(0), Timespec{Nsec: now}, fstflags(FILESTAT_SET_MTIM)
		if a[1] == 0 {
			return 0, raftboxLacks
		} else if a[2] != 0 {
			changed = raftboxAt[[2]Timespec](a[2])[1]
		}
		switch changed.Nsec {
		case now:
			how = FILESTAT_SET_MTIM_NOW
		case omit:
			how = 0
		}
		errno = path_filestat_set_times(p.folder, raftboxFollows(a[3]), p.text, p.length, 0, changed.timestamp(), how)
	default:
		return 0, raftboxLacks
	}
	return 0, errnoErr(errno)
}
