// Files that are mapped to memory, and locks of files. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

const (
	LOCK_SH = 1
	LOCK_EX = 2
	LOCK_NB = 4
	LOCK_UN = 8

	PROT_NONE  = 0
	PROT_READ  = 1
	PROT_WRITE = 2

	MAP_SHARED    = 1
	MAP_PRIVATE   = 2
	MAP_ANON      = 0x20
	MAP_ANONYMOUS = 0x20
	MAP_POPULATE  = 0x8000

	MADV_NORMAL     = 0
	MADV_RANDOM     = 1
	MADV_SEQUENTIAL = 2
	MADV_WILLNEED   = 3
	MADV_DONTNEED   = 4

	SYS_MADVISE = 28

	EWOULDBLOCK = EAGAIN
)

// raftboxMost is the most memory of a mapping. Some programs map 10 GB of a small file, and read only what the file has.
const raftboxMost = 256 << 20

// raftboxMapping is a part of a file, and a buffer that is kept equal to it.
type raftboxMapping struct {
	ino    uint64
	offset int64
	bytes  []byte
	// filled is the length of the part that is not zero.
	filled int
}

var raftboxMappings []*raftboxMapping

// raftboxFree has the buffers of former mappings. They are empty again.
var raftboxFree [][]byte

//go:linkname raftboxReserve runtime.raftboxReserve
func raftboxReserve(n uintptr) unsafe.Pointer

// raftboxBuffer returns an empty buffer outside the heap, so that the garbage collector does not count it.
func raftboxBuffer(size int) []byte {
	for i, free := range raftboxFree {
		if len(free) >= size && len(free) <= 2*size {
			raftboxFree = append(raftboxFree[:i], raftboxFree[i+1:]...)
			return free
		}
	}
	if p := raftboxReserve(uintptr(size)); p != nil {
		return unsafe.Slice((*byte)(p), size)
	}
	return nil
}

// write changes the buffer after a change of the file.
func (m *raftboxMapping) write(b []byte, at int64) {
	from, to := max(at, m.offset), min(at+int64(len(b)), m.offset+int64(len(m.bytes)))
	if from < to {
		copy(m.bytes[from-m.offset:to-m.offset], b[from-at:])
		m.filled = max(m.filled, int(to-m.offset))
	}
	if at+int64(len(b)) > m.offset+raftboxMost {
		panic("raftbox: a mapped file has more than 256 MiB")
	}
}

// Mmap maps a file for reading, or gives out memory that belongs to no file.
func Mmap(fd int, offset int64, length int, prot int, flags int) ([]byte, error) {
	isMemory := flags&MAP_ANON != 0
	if length <= 0 || prot&PROT_WRITE != 0 && !isMemory {
		return nil, EINVAL
	}
	m := &raftboxMapping{offset: offset, bytes: raftboxBuffer(min(length, raftboxMost))}
	if m.bytes == nil {
		return nil, ENOMEM
	}
	if isMemory {
		m.filled = len(m.bytes)
	} else {
		var st Stat_t
		if err := Fstat(fd, &st); err != nil {
			return nil, err
		}
		m.ino = st.Ino
		for m.filled < len(m.bytes) {
			n, err := Pread(fd, m.bytes[m.filled:], offset+int64(m.filled))
			if err != nil {
				return nil, err
			}
			if n == 0 {
				break
			}
			m.filled += n
		}
	}
	raftboxMappings = append(raftboxMappings, m)
	return unsafe.Slice(unsafe.SliceData(m.bytes), length), nil
}

func Munmap(b []byte) error {
	for i, m := range raftboxMappings {
		if unsafe.SliceData(b) == unsafe.SliceData(m.bytes) {
			raftboxMappings = append(raftboxMappings[:i], raftboxMappings[i+1:]...)
			clear(m.bytes[:m.filled])
			raftboxFree = append(raftboxFree, m.bytes)
			return nil
		}
	}
	return EINVAL
}

func Madvise(b []byte, advice int) error { return nil }
func Mlock(b []byte) error               { return nil }
func Munlock(b []byte) error             { return nil }

func Write(fd int, b []byte) (int, error) {
	n, err := wasiWrite(fd, b)
	if len(raftboxMappings) > 0 && n > 0 {
		if end, err := Seek(fd, 0, 1); err == nil {
			raftboxWrote(fd, b[:n], end-int64(n))
		}
	}
	return n, err
}

func Pwrite(fd int, b []byte, offset int64) (int, error) {
	n, err := wasiPwrite(fd, b, offset)
	if len(raftboxMappings) > 0 && n > 0 {
		raftboxWrote(fd, b[:n], offset)
	}
	return n, err
}

// raftboxWrote shows a write to the mappings of the file.
func raftboxWrote(fd int, b []byte, at int64) {
	var st Stat_t
	if Fstat(fd, &st) != nil || st.Ino == 0 {
		return
	}
	for _, m := range raftboxMappings {
		if m.ino == st.Ino {
			m.write(b, at)
		}
	}
}

func Ftruncate(fd int, length int64) error {
	err := wasiFtruncate(fd, length)
	var st Stat_t
	if err != nil || len(raftboxMappings) == 0 || Fstat(fd, &st) != nil {
		return err
	}
	for _, m := range raftboxMappings {
		if left := int(max(0, length-m.offset)); m.ino == st.Ino && left < m.filled {
			clear(m.bytes[left:m.filled])
			m.filled = left
		}
	}
	return nil
}

// raftboxLock is a lock that a descriptor holds.
type raftboxLock struct {
	ino         uint64
	fd          int
	isExclusive bool
}

// raftboxLocks has the locks of this program. No other one runs on its machine.
var raftboxLocks []raftboxLock

func raftboxUnlock(fd int) {
	for i, lock := range raftboxLocks {
		if lock.fd == fd {
			raftboxLocks = append(raftboxLocks[:i], raftboxLocks[i+1:]...)
			return
		}
	}
}

func Close(fd int) error {
	raftboxUnlock(fd)
	return wasiClose(fd)
}

// Flock never waits: while it waited, this program could not free the lock.
func Flock(fd int, how int) error {
	var st Stat_t
	if err := Fstat(fd, &st); err != nil {
		return err
	}
	isExclusive, isFreed := how&LOCK_EX != 0, how&LOCK_UN != 0
	for _, lock := range raftboxLocks {
		if !isFreed && lock.ino == st.Ino && lock.fd != fd && (isExclusive || lock.isExclusive) {
			return EWOULDBLOCK
		}
	}
	raftboxUnlock(fd)
	if !isFreed {
		raftboxLocks = append(raftboxLocks, raftboxLock{st.Ino, fd, isExclusive})
	}
	return nil
}

// UnixRights has no descriptors to send: sockets stay in the program.
func UnixRights(fds ...int) []byte { return nil }

// Servers name these options in the Control function of a listener.
const (
	SOL_SOCKET   = 1
	SO_REUSEADDR = 2
)
