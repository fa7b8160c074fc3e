// The system calls on paths. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

const raftboxRenameat2, raftboxStatx, raftboxFaccessat2, raftboxFchmodat2 = 276, 291, 439, 452

//go:wasmimport raftbox create_pipe
//go:noescape
func raftboxCreatePipe(folder int32, path *byte, length size) Errno

//go:wasmimport wasi_snapshot_preview1 fd_filestat_set_times
func raftboxSetTimes(fd int32, accessed, changed timestamp, how fstflags) Errno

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

// copyExtendedTo does the same for a struct statx. It has no time of birth.
func (st *Stat_t) copyExtendedTo(address uintptr, err error) error {
	type extended struct {
		mask, block           uint32
		_                     uint64
		names, user, group    uint32
		mode, _               uint16
		inode, size, blocks   int64
		_                     uint64
		read, _, set, written Timespec
		_                     [3]uint32
		minor                 uint32
		_                     [14]uint64
	}
	const basic = 0x7ff
	if err == nil {
		*raftboxAt[extended](address) = extended{
			mask: basic, block: uint32(st.Blksize), names: st.Nlink, user: st.Uid, group: st.Gid, mode: uint16(st.Mode), inode: int64(st.Ino),
			size: st.Size, blocks: st.Blocks, read: st.Atim, set: st.Ctim, written: st.Mtim, minor: uint32(st.Dev),
		}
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
	if folder == _AT_FDCWD && !raftboxHasFolder {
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
	case raftboxStatx:
		st, err := a.path(0).stat(a[2])
		return 0, st.copyExtendedTo(a[4], err)
	case SYS_STATFS:
		return 0, raftboxStatfs(a[1], a.text(0), Stat(a.text(0), &Stat_t{}))
	case SYS_FACCESSAT, raftboxFaccessat2:
		if trap == SYS_FACCESSAT {
			a[3] = 0
		} else if a[3]&^(_AT_EACCESS|_AT_SYMLINK_NOFOLLOW|_AT_EMPTY_PATH) != 0 {
			return 0, EINVAL
		}
		st, err := a.path(0).stat(a[3])
		if wanted := uint32(a[2]); err == nil && st.Mode>>6&wanted != wanted {
			err = EACCES
		}
		return 0, err
	case SYS_FCHMODAT, raftboxFchmodat2:
		if trap == SYS_FCHMODAT {
			a[3] = 0
		}
		st, err := a.path(0).stat(a[3])
		if err != nil {
			return 0, err
		} else if st.Mode&S_IFMT == S_IFLNK {
			return 0, EOPNOTSUPP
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
		path, err := Getwd()
		if err != nil {
			return 0, err
		} else if len(path) >= int(a[1]) {
			return 0, ERANGE
		}
		return copy(a.bytes(0, 1), path+"\x00"), nil
	case SYS_GETXATTR, SYS_LGETXATTR, SYS_FGETXATTR, SYS_SETXATTR, SYS_LSETXATTR, SYS_FSETXATTR, SYS_LISTXATTR, SYS_LLISTXATTR, SYS_FLISTXATTR:
		// That is the answer of a file system without them.
		raftboxUnknown("a function for extended attributes", uint32(trap))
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
	case SYS_MKNODAT:
		if kind := a[2] & S_IFMT; kind == S_IFCHR || kind == S_IFBLK {
			return 0, EPERM
		} else if kind != S_IFIFO {
			return 0, raftboxLacks
		}
		p := a.path(0)
		raftboxCreates(uint32(a[2]))
		errno = raftboxCreatePipe(p.folder, p.text, p.length)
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
		times, how := raftboxTimes(raftboxAt[[2]Timespec](a[2]))
		if p := a.path(0); a[1] == 0 {
			errno = raftboxSetTimes(int32(a[0]), times[0], times[1], how)
		} else {
			errno = path_filestat_set_times(p.folder, raftboxFollows(a[3]), p.text, p.length, times[0], times[1], how)
		}
	default:
		return 0, raftboxLacks
	}
	return 0, errnoErr(errno)
}

// raftboxTimes returns the times of utimensat as WASI has them. Each has a flag for a given time, and one for now.
func raftboxTimes(wanted *[2]Timespec) (times [2]timestamp, how fstflags) {
	const now, omit = 1<<30 - 1, 1<<30 - 2
	for place := range times {
		if wanted == nil || wanted[place].Nsec == now {
			how |= 2 << (2 * place)
		} else if wanted[place].Nsec != omit {
			times[place], how = wanted[place].timestamp(), how|1<<(2*place)
		}
	}
	return times, how
}
