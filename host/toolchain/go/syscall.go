// What Linux has and WASI lacks. An overlay adds this file to Go's package syscall. It replaces functions and tables of Go's
// own files, which keep their code under names that begin with wasi.

//go:build wasip1

package syscall

import "unsafe"

// errorstr has the texts of errors as on Linux.
var errorstr = [...]string{
	E2BIG:           "argument list too long",
	EACCES:          "permission denied",
	EADDRINUSE:      "address already in use",
	EADDRNOTAVAIL:   "cannot assign requested address",
	EAFNOSUPPORT:    "address family not supported by protocol",
	EAGAIN:          "resource temporarily unavailable",
	EALREADY:        "operation already in progress",
	EBADF:           "bad file descriptor",
	EBADMSG:         "bad message",
	EBUSY:           "device or resource busy",
	ECANCELED:       "operation canceled",
	ECHILD:          "no child processes",
	ECONNABORTED:    "software caused connection abort",
	ECONNREFUSED:    "connection refused",
	ECONNRESET:      "connection reset by peer",
	EDEADLK:         "resource deadlock avoided",
	EDESTADDRREQ:    "destination address required",
	EDOM:            "numerical argument out of domain",
	EDQUOT:          "disk quota exceeded",
	EEXIST:          "file exists",
	EFAULT:          "bad address",
	EFBIG:           "file too large",
	EHOSTUNREACH:    "no route to host",
	EIDRM:           "identifier removed",
	EILSEQ:          "invalid or incomplete multibyte or wide character",
	EINPROGRESS:     "operation now in progress",
	EINTR:           "interrupted system call",
	EINVAL:          "invalid argument",
	EIO:             "input/output error",
	EISCONN:         "transport endpoint is already connected",
	EISDIR:          "is a directory",
	ELOOP:           "too many levels of symbolic links",
	EMFILE:          "too many open files",
	EMLINK:          "too many links",
	EMSGSIZE:        "message too long",
	EMULTIHOP:       "multihop attempted",
	ENAMETOOLONG:    "file name too long",
	ENETDOWN:        "network is down",
	ENETRESET:       "network dropped connection on reset",
	ENETUNREACH:     "network is unreachable",
	ENFILE:          "too many open files in system",
	ENOBUFS:         "no buffer space available",
	ENODEV:          "no such device",
	ENOENT:          "no such file or directory",
	ENOEXEC:         "exec format error",
	ENOLCK:          "no locks available",
	ENOLINK:         "link has been severed",
	ENOMEM:          "cannot allocate memory",
	ENOMSG:          "no message of desired type",
	ENOPROTOOPT:     "protocol not available",
	ENOSPC:          "no space left on device",
	ENOSYS:          "function not implemented",
	ENOTCONN:        "transport endpoint is not connected",
	ENOTDIR:         "not a directory",
	ENOTEMPTY:       "directory not empty",
	ENOTRECOVERABLE: "state not recoverable",
	ENOTSOCK:        "socket operation on non-socket",
	ENOTSUP:         "operation not supported",
	ENOTTY:          "inappropriate ioctl for device",
	ENXIO:           "no such device or address",
	EOVERFLOW:       "value too large for defined data type",
	EOWNERDEAD:      "owner died",
	EPERM:           "operation not permitted",
	EPIPE:           "broken pipe",
	EPROTO:          "protocol error",
	EPROTONOSUPPORT: "protocol not supported",
	EPROTOTYPE:      "protocol wrong type for socket",
	ERANGE:          "numerical result out of range",
	EROFS:           "read-only file system",
	ESPIPE:          "illegal seek",
	ESRCH:           "no such process",
	ESTALE:          "stale file handle",
	ETIMEDOUT:       "connection timed out",
	ETXTBSY:         "text file busy",
	EXDEV:           "invalid cross-device link",
	ENOTCAPABLE:     "operation not permitted",
}

func (e Errno) Is(target error) bool {
	return e.wasiIs(target) || e == ENOTSUP && ENOSYS.wasiIs(target)
}

func (e Errno) Temporary() bool {
	return e.wasiTemporary() || e == ENFILE
}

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

// preparePath returns a path from the root folder, which the host has opened for the program. The host follows the parts ..
// and links, as they come.
func preparePath(path string) (int32, *byte, size) {
	if !isAbs(path) {
		path = cwd + "/" + path
	}
	return preopens[0].fd, unsafe.StringData(path), size(len(path))
}

func Chdir(path string) error {
	var st Stat_t
	if Stat(path, &st) == nil && st.Mode&S_IFMT == S_IFDIR && st.Mode&S_IXUSR == 0 {
		return EACCES
	}
	for len(path) > 1 && isDir(path) {
		path = path[:len(path)-1]
	}
	return wasiChdir(path)
}

func openat(dirFd int32, pathPtr *byte, pathLen size, openmode int, perm uint32) (int, error) {
	if openmode&O_CREATE != 0 {
		raftboxCreates(perm)
	}
	return wasiopenat(dirFd, pathPtr, pathLen, openmode, perm)
}

func Mkdir(path string, perm uint32) error {
	raftboxCreates(perm)
	return wasiMkdir(path, perm)
}

// setDefaultMode sets the fields that WASI does not know.
//
//go:linkname setDefaultMode
func setDefaultMode(st *Stat_t) {
	kind := S_IFIFO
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
	st.Mode = kind | int(raftboxMode(st.Ino))
	st.Uid, st.Gid = raftboxUser, raftboxUser
}

//go:linkname raftboxChangeMode
func raftboxChangeMode(st *Stat_t, mode uint32) error {
	return errnoErr(raftboxSetMode(st.Ino, mode))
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

func Pipe(fd []int) error {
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
	if pid > 0 && pid != Getpid() {
		return ESRCH
	}
	if signum != SIGKILL && signum != SIGSTOP && raftboxSignal != nil && raftboxSignal(signum) {
		return nil
	}
	switch signum {
	case SIGNONE, SIGCHLD, SIGCONT, SIGURG, SIGWINCH:
		return nil
	}
	return wasiKill(pid, signum)
}
