// What Linux has and WASI lacks. An overlay adds this file to Go's package syscall. It replaces functions and tables of Go's
// own files, which keep their code under names that begin with wasi.

//go:build wasip1

package syscall

import "unsafe"

// raftboxUser is the user and the group of the program, as /etc/passwd names them.
const raftboxUser = 1000

func Getuid() int               { return raftboxUser }
func Geteuid() int              { return raftboxUser }
func Getgid() int               { return raftboxUser }
func Getegid() int              { return raftboxUser }
func Getgroups() ([]int, error) { return []int{raftboxUser}, nil }

// Sysctl knows the name of the machine.
func Sysctl(key string) (string, error) {
	if key != "kern.hostname" {
		return "", ENOSYS
	}
	fd, err := Open("/etc/hostname", O_RDONLY, 0)
	if err != nil {
		return "localhost", nil
	}
	defer Close(fd)
	name := make([]byte, 256)
	length, err := Read(fd, name)
	for length > 0 && name[length-1] == '\n' {
		length--
	}
	return string(name[:max(length, 0)]), err
}

// raftboxMode returns the rights of a file, by its inode number.
//
//go:wasmimport raftbox mode
//go:noescape
func raftboxMode(inode uint64) uint32

//go:wasmimport raftbox set_mode
//go:noescape
func raftboxSetMode(inode uint64, mode uint32) Errno

// raftboxCreateMode sets the rights of a file or folder that the next call creates.
//
//go:wasmimport raftbox create_mode
//go:noescape
func raftboxCreateMode(mode uint32)

// raftboxPipe returns the descriptors of a pipe: the one to read from, and above 32 bits the one to write to.
//
//go:wasmimport raftbox pipe
//go:noescape
func raftboxPipe() uint64

// raftboxUmask has the rights that new files do not get.
var raftboxUmask uint32 = 0o022

func Umask(mask int) int {
	before := raftboxUmask
	raftboxUmask = uint32(mask) & 0o777
	return int(before)
}

// raftboxCreates prepares the rights of a new file. The packages os and internal/syscall/unix use it too.
//
//go:linkname raftboxCreates
func raftboxCreates(perm uint32) {
	raftboxCreateMode(perm &^ raftboxUmask)
}

// raftboxFolderPath writes the path of an open folder. It returns its whole length, or a negative error number.
//
//go:wasmimport raftbox folder_path
//go:noescape
func raftboxFolderPath(fd int32, room *byte, length size) int32

// raftboxHasFolder says whether the host has the current folder, as the descriptor AT_FDCWD. A first process begins without.
var raftboxHasFolder = raftboxFolderPath(_AT_FDCWD, nil, 0) > 0

// preparePath returns a path from the root folder, which the host has opened for the program, or from the current one. The host follows
// the parts .. and links, as they come.
func preparePath(path string) (int32, *byte, size) {
	if !isAbs(path) && raftboxHasFolder {
		return _AT_FDCWD, unsafe.StringData(path), size(len(path))
	} else if !isAbs(path) {
		path = cwd + "/" + path
	}
	return preopens[0].fd, unsafe.StringData(path), size(len(path))
}

func Getwd() (string, error) {
	if !raftboxHasFolder {
		return cwd, nil
	}
	length, err := raftboxResult(raftboxFolderPath(_AT_FDCWD, nil, 0))
	path := make([]byte, max(length, 0))
	raftboxFolderPath(_AT_FDCWD, unsafe.SliceData(path), size(len(path)))
	return string(path), err
}

// raftboxEnter opens a folder that the program may search. It need not have the right to list it.
func raftboxEnter(folder int, path string) (fd int32, err error) {
	if path != "" {
		path += "/."
	}
	p := raftboxBelow(folder, path)
	errno := path_open(p.folder, LOOKUP_SYMLINK_FOLLOW, p.text, p.length, OFLAG_DIRECTORY, 0, 0, 0, &fd)
	return fd, errnoErr(errno)
}

func raftboxChdir(folder int, path string) error {
	fd, err := raftboxEnter(folder, path)
	if err != nil {
		return err
	}
	raftboxHasFolder = true
	return errnoErr(raftboxRenumber(fd, _AT_FDCWD))
}

func Chdir(path string) error { return raftboxChdir(_AT_FDCWD, path) }
func Fchdir(fd int) error     { return raftboxChdir(fd, ".") }

func openat(dirFd int32, pathPtr *byte, pathLen size, openmode int, perm uint32) (int, error) {
	if openmode&O_CREATE != 0 {
		raftboxCreates(perm)
	}
	fd, err := wasiopenat(dirFd, pathPtr, pathLen, openmode, perm)
	if err == nil {
		err = raftboxJoin(fd, openmode)
	}
	if err != nil {
		return -1, err
	}
	if openmode&(O_DIRECT|O_DSYNC|O_NONBLOCK) != 0 {
		flags, _ := fd_fdstat_get_flags(fd)
		if openmode&O_NONBLOCK != 0 {
			flags |= FDFLAG_NONBLOCK
		}
		if openmode&O_DIRECT != 0 {
			flags |= raftboxDirect
		}
		if openmode&O_SYNC == O_DSYNC {
			flags ^= FDFLAG_SYNC | FDFLAG_DSYNC
		}
		fd_fdstat_set_flags(int32(fd), flags)
	}
	return fd, nil
}

func Mkdir(path string, perm uint32) error {
	raftboxCreates(perm)
	return wasiMkdir(path, perm)
}

// setDefaultMode sets the fields of Linux from those of WASI.
//
//go:linkname setDefaultMode
func setDefaultMode(st *Stat_t) {
	kind := uint32(S_IFIFO)
	switch st.Filetype {
	case FILETYPE_CHARACTER_DEVICE:
		kind = S_IFCHR
	case FILETYPE_DIRECTORY:
		kind = S_IFDIR
	case FILETYPE_REGULAR_FILE:
		kind = S_IFREG
	case FILETYPE_SOCKET_DGRAM, FILETYPE_SOCKET_STREAM:
		kind = S_IFSOCK
	case FILETYPE_SYMBOLIC_LINK:
		kind = S_IFLNK
	}
	wasi := &st.WASIStat
	st.Dev, st.Ino, st.Nlink, st.Size, st.Mode = wasi.Dev, wasi.Ino, uint32(wasi.Nlink), int64(wasi.Size), kind|raftboxMode(wasi.Ino)
	st.Blksize, st.Blocks = raftboxPage, (st.Size+raftboxPage-1)/raftboxPage*8
	st.Atim.setTimestamp(wasi.Atime)
	st.Mtim.setTimestamp(wasi.Mtime)
	st.Ctim.setTimestamp(wasi.Ctime)
	st.Uid, st.Gid, st.Rdev = raftboxUser, raftboxUser, 0
	if kind == S_IFCHR {
		st.Rdev = raftboxDevice(st.Ino)
	}
}

// raftboxDevice returns the major and the minor number of a device.
func raftboxDevice(inode uint64) uint64 {
	numbers := [...]uint64{0x103, 0x103, 0x105, 0x107, 0x108, 0x109, 0x500}
	for place, path := range [...]string{"/dev/stdin", "/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"} {
		var other WASIStat
		if root, text, length := preparePath(path); path_filestat_get(root, 0, text, length, unsafe.Pointer(&other)) == 0 && other.Ino == inode {
			return numbers[place]
		}
	}
	return 0
}

//go:linkname raftboxChangeMode
func raftboxChangeMode(st *Stat_t, mode uint32) error {
	return errnoErr(raftboxSetMode(st.WASIStat.Ino, mode))
}

func Chmod(path string, mode uint32) error {
	var st Stat_t
	if err := Stat(path, &st); err != nil {
		return err
	}
	return raftboxChangeMode(&st, mode)
}

func Fchmod(fd int, mode uint32) error {
	var st Stat_t
	if err := Fstat(fd, &st); err != nil {
		return err
	}
	return raftboxChangeMode(&st, mode)
}

// raftboxChown gives a file another owner. As on Linux, that is for root alone.
//
//go:linkname raftboxChown
func raftboxChown(err error, uid, gid int) error {
	if err == nil && (uid != -1 && uid != raftboxUser || gid != -1 && gid != raftboxUser) {
		return EPERM
	}
	return err
}

func Chown(path string, uid, gid int) error {
	var st Stat_t
	return raftboxChown(Stat(path, &st), uid, gid)
}

func Lchown(path string, uid, gid int) error {
	var st Stat_t
	return raftboxChown(Lstat(path, &st), uid, gid)
}

func Fchown(fd int, uid, gid int) error {
	var st Stat_t
	return raftboxChown(Fstat(fd, &st), uid, gid)
}

func Pipe(fd []int) error { return Pipe2(fd, 0) }

// RaftboxPipe returns a pipe whose ends never wait.
func RaftboxPipe(fd []int) error {
	if len(fd) != 2 {
		return EINVAL
	}
	ends := raftboxPipe()
	fd[0], fd[1] = int(uint32(ends)), int(ends>>32)
	return nil
}

// raftboxSignal delivers a signal. It returns false if the program does not handle the signal.
var raftboxSignal func(Signal) bool

// raftboxOnSignal is for package os/signal.
//
//go:linkname raftboxOnSignal
func raftboxOnSignal(deliver func(Signal) bool) {
	raftboxSignal = deliver
}

func Kill(pid int, signum Signal) error {
	if signum < 0 || signum > 64 {
		return EINVAL
	} else if isSent, err := raftboxSignalOthers(pid, signum); isSent {
		return err
	}
	if signum != SIGKILL && signum != SIGSTOP && raftboxSignal != nil && raftboxSignal(signum) {
		return nil
	}
	switch signum {
	case SIGHUP, SIGINT, SIGKILL, SIGTERM:
		ProcExit(128 + int32(signum))
	case SIGQUIT, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSTKFLT, SIGSYS:
		Write(2, []byte("fatal error: signal: "+signum.String()+"\n"))
		Exit(2)
	case SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU:
		raftboxUnknown("kill to stop itself", SYS_KILL)
		return ENOSYS
	}
	return nil
}

// RaftboxBrokenPipe ends a program whose output has no reader, unless it handles SIGPIPE.
func RaftboxBrokenPipe() {
	if raftboxSignal == nil || !raftboxSignal(SIGPIPE) {
		raftboxSignalOthers(Getpid(), SIGPIPE)
		ProcExit(128 + int32(SIGPIPE))
	}
}
