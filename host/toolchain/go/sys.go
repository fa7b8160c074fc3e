// Files that are mapped to memory. Raftbox adds this file to package unix of golang.org/x/sys.

//go:build wasip1

package unix

import "syscall"

const (
	PROT_READ     = syscall.PROT_READ
	PROT_WRITE    = syscall.PROT_WRITE
	MAP_SHARED    = syscall.MAP_SHARED
	MAP_PRIVATE   = syscall.MAP_PRIVATE
	MADV_RANDOM   = syscall.MADV_RANDOM
	MADV_DONTNEED = syscall.MADV_DONTNEED
)

func Mmap(fd int, offset int64, length int, prot int, flags int) ([]byte, error) {
	return syscall.Mmap(fd, offset, length, prot, flags)
}
func Munmap(b []byte) error              { return syscall.Munmap(b) }
func Madvise(b []byte, advice int) error { return syscall.Madvise(b, advice) }
func Mlock(b []byte) error               { return syscall.Mlock(b) }
func Munlock(b []byte) error             { return syscall.Munlock(b) }

// Servers name these options in the Control function of a listener, which Go does not call on WASI.
const (
	SOL_SOCKET   = syscall.SOL_SOCKET
	SO_REUSEADDR = syscall.SO_REUSEADDR
	SO_REUSEPORT = 15
)

func SetsockoptInt(fd, level, option, value int) error {
	return syscall.SetsockoptInt(fd, level, option, value)
}
