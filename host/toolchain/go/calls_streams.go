// The system calls on pipes, and those that copy descriptors or the bytes between them. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

// raftboxDuplicate returns a copy of a descriptor with the lowest free number from one on, or a negative error number.
//
//go:wasmimport raftbox duplicate
func raftboxDuplicate(fd int32, lowest uint32) int32

// raftboxStreamFlags returns the result of F_GETFL for a descriptor that is no file, or a negative error number.
//
//go:wasmimport raftbox stream_flags
func raftboxStreamFlags(fd int32) int32

//go:wasmimport raftbox set_blocking
func raftboxSetBlocking(fd int32, blocks bool) Errno

// raftboxPeek copies the first bytes of a pipe. It returns the number of all, or a negative error number.
//
//go:wasmimport raftbox peek_pipe
//go:noescape
func raftboxPeek(fd int32, room *byte, length size) int32

// raftboxHasMetPeer returns 1 if a pipe has had its other end, 0 if not, or a negative error number.
//
//go:wasmimport raftbox has_met_peer
func raftboxHasMetPeer(fd int32) int32

//go:wasmimport wasi_snapshot_preview1 fd_renumber
func raftboxRenumber(from, to int32) Errno

const (
	raftboxPipeBytes = 64 << 10
	// raftboxChunk is the most that one call copies. It is the size of the buffer of io.Copy.
	raftboxChunk         = 32 << 10
	raftboxCopyFileRange = 285
)

var (
	// RaftboxWait waits until a descriptor is ready, and closes it. Package internal/poll sets it.
	RaftboxWait func(fd int, writes bool) error
	// raftboxKeptOnExec has the descriptors from which a program has taken FD_CLOEXEC.
	raftboxKeptOnExec map[int]bool
)

func raftboxKeepOnExec(fd int, keeps bool) {
	if raftboxKeptOnExec == nil {
		raftboxKeptOnExec = map[int]bool{}
	}
	raftboxKeptOnExec[fd] = keeps
}

// raftboxBlocks says whether the calls on a descriptor wait. Those of the host never do.
func raftboxBlocks(fd int) bool {
	flags := raftboxStreamFlags(int32(fd))
	return flags >= 0 && flags&O_NONBLOCK == 0
}

// raftboxAwaitReady waits for a descriptor, or for a while. Other goroutines run meanwhile.
func raftboxAwaitReady(fd int, writes bool) {
	// Another goroutine can wait for the same descriptor.
	if RaftboxWait == nil || RaftboxWait(int(raftboxDuplicate(int32(fd), 3)), writes) != nil {
		raftboxSleep(1_000_000)
	}
}

func Read(fd int, b []byte) (int, error) {
	for {
		if count, err := wasiRead(fd, b); err == nil {
			return count, nil
		} else if err != EAGAIN || !raftboxBlocks(fd) {
			return -1, err
		}
		raftboxAwaitReady(fd, false)
	}
}

func Write(fd int, b []byte) (written int, _ error) {
	for {
		count, err := wasiWrite(fd, b[written:])
		if err == nil {
			written += count
		}
		if err == nil && written == len(b) || err != nil && err != EAGAIN || !raftboxBlocks(fd) {
			if written == 0 && err != nil {
				return -1, err
			}
			return written, nil
		}
		raftboxAwaitReady(fd, true)
	}
}

func SetNonblock(fd int, is bool) error {
	raftboxSetBlocking(int32(fd), !is)
	return wasiSetNonblock(fd, is)
}

// raftboxJoin completes the opening of a pipe with a name. Any other file is left as it is.
func raftboxJoin(fd, mode int) error {
	hasPeer := raftboxHasMetPeer(int32(fd))
	if hasPeer == 0 && mode&(O_NONBLOCK|O_WRONLY) == O_NONBLOCK|O_WRONLY {
		Close(fd)
		return ENXIO
	} else if hasPeer >= 0 && mode&O_NONBLOCK == 0 {
		raftboxSetBlocking(int32(fd), true)
		raftboxCount(-1, func() int { return int(raftboxHasMetPeer(int32(fd))) })
	}
	return nil
}

func raftboxDup(fd, lowest int, isKeptOnExec bool) (int, error) {
	copied, err := raftboxResult(raftboxDuplicate(int32(fd), uint32(lowest)))
	if err == nil && isKeptOnExec {
		raftboxKeepOnExec(copied, true)
	}
	return copied, err
}

// Dup2 exists on amd64, for which most programs are written.
func Dup2(from, to int) error {
	if from == to {
		return Fstat(from, &Stat_t{})
	}
	return Dup3(from, to, 0)
}

func raftboxDup3(from, to, flags int) (int, error) {
	if from == to || flags&^O_CLOEXEC != 0 {
		return 0, EINVAL
	}
	copied, err := raftboxDup(from, to, false)
	if err != nil {
		return 0, EBADF
	} else if root := &preopens[0].fd; int(*root) == to {
		*root = raftboxDuplicate(*root, 3)
	}
	raftboxForget(to)
	raftboxKeepOnExec(to, flags == 0)
	return to, errnoErr(raftboxRenumber(int32(copied), int32(to)))
}

// raftboxKind returns the type of a file, as in its mode.
func raftboxKind(fd int) uint32 {
	var st Stat_t
	if Fstat(fd, &st) != nil {
		return 0
	}
	return st.Mode & S_IFMT
}

// raftboxCopy copies some bytes. Without an offset, it uses and moves that of the descriptor. It takes only the bytes that it has written.
func raftboxCopy(from int, fromOffset *int64, to int, toOffset *int64, most uintptr) (count int, err error) {
	kind, bytes, at := raftboxKind(from), make([]byte, min(most, raftboxChunk)), int64(0)
	switch {
	case kind != S_IFREG && fromOffset != nil:
		return 0, ESPIPE
	case kind == S_IFIFO:
		for raftboxReady(from, EPOLLIN) == 0 {
			if !raftboxBlocks(from) {
				return 0, EAGAIN
			}
			raftboxAwaitReady(from, false)
		}
		count, err = raftboxResult(raftboxPeek(int32(from), unsafe.SliceData(bytes), size(len(bytes))))
	case kind != S_IFREG:
		// Nothing can be put back, so the bytes must fit into the pipe.
		if room := raftboxPipeBytes - int(raftboxPeek(int32(to), nil, 0)); room > 0 {
			count, err = Read(from, bytes[:min(room, len(bytes))])
		} else {
			err = EAGAIN
		}
	default:
		if at, err = Seek(from, 0, 1); fromOffset != nil {
			at = *fromOffset
		}
		count, err = Pread(from, bytes, at)
	}
	if err != nil || count == 0 {
		return 0, err
	} else if bytes = bytes[:min(count, len(bytes))]; toOffset == nil {
		count, err = Write(to, bytes)
	} else if count, err = Pwrite(to, bytes, *toOffset); err == nil {
		*toOffset += int64(count)
	}
	switch {
	case err != nil:
	case fromOffset != nil:
		*fromOffset += int64(count)
	case kind == S_IFIFO:
		Read(from, bytes[:count])
	case kind == S_IFREG:
		Seek(from, at+int64(count), 0)
	}
	return count, err
}

func raftboxCopyCall(trap uintptr, a *raftboxArgs) (int, error) {
	from, fromOffset, to, toOffset, most := a.int(0), raftboxAt[int64](a[1]), a.int(2), raftboxAt[int64](a[3]), a[4]
	if trap == SYS_SENDFILE {
		from, fromOffset, to, toOffset, most = a.int(1), raftboxAt[int64](a[2]), a.int(0), nil, a[3]
	}
	source, target := raftboxKind(from), raftboxKind(to)
	flags, _ := raftboxControl(to, F_GETFL, 0)
	switch {
	case source == 0 || target == 0 || flags&O_ACCMODE == O_RDONLY || trap == raftboxCopyFileRange && flags&O_APPEND != 0:
		return 0, EBADF
	case flags&O_APPEND != 0,
		trap == SYS_SENDFILE && source != S_IFREG && target != S_IFIFO,
		trap == SYS_SPLICE && source != S_IFIFO && target != S_IFIFO,
		trap == raftboxCopyFileRange && (source != S_IFREG || target != S_IFREG || raftboxOverlap(from, fromOffset, to, toOffset, most)):
		return 0, EINVAL
	}
	return raftboxCopy(from, fromOffset, to, toOffset, most)
}

// raftboxOverlap says whether a copy would write to the bytes that it reads.
func raftboxOverlap(from int, fromOffset *int64, to int, toOffset *int64, most uintptr) bool {
	place := func(fd int, offset *int64) (st Stat_t, at int64) {
		if at, _ = Seek(fd, 0, 1); offset != nil {
			at = *offset
		}
		Fstat(fd, &st)
		return st, at
	}
	source, start := place(from, fromOffset)
	target, other := place(to, toOffset)
	return source.Ino == target.Ino && max(start-other, other-start) < min(int64(most), source.Size-start)
}

func raftboxControlDevice(fd int, request, argument uintptr) error {
	const nonblocking, terminals = 0x5421, 0x54
	var st Stat_t
	if err := Fstat(fd, &st); err != nil {
		return err
	}
	switch count := raftboxPeek(int32(fd), nil, 0); {
	case request == nonblocking:
		return SetNonblock(fd, *raftboxAt[int32](argument) != 0)
	case request == TIOCINQ && count >= 0:
		*raftboxAt[int32](argument) = count
		return nil
	case request == TIOCINQ || request>>8 != terminals:
		raftboxUnknown("ioctl", SYS_IOCTL)
	}
	return ENOTTY
}

func raftboxStreamCall(trap uintptr, a *raftboxArgs) (int, error) {
	switch trap {
	case SYS_DUP:
		return raftboxDup(a.int(0), 0, true)
	case SYS_DUP3:
		return raftboxDup3(a.int(0), a.int(1), a.int(2))
	case SYS_SENDFILE, SYS_SPLICE, raftboxCopyFileRange:
		return raftboxCopyCall(trap, a)
	case SYS_IOCTL:
		return 0, raftboxControlDevice(a.int(0), a[1], a[2])
	case SYS_PIPE2:
		ends := make([]int, 2)
		err := RaftboxPipe(ends)
		for place, end := range ends {
			raftboxAt[[2]int32](a[0])[place] = int32(end)
			raftboxSetBlocking(int32(end), a[1]&O_NONBLOCK == 0)
			if a[1]&O_CLOEXEC == 0 {
				raftboxKeepOnExec(end, true)
			}
		}
		return 0, err
	}
	return 0, raftboxLacks
}

func CloseOnExec(fd int) { delete(raftboxKeptOnExec, fd) }
