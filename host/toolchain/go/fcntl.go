// The flags of descriptors, as Linux has them. An overlay puts this file into Go's package internal/syscall/unix.

package unix

import "syscall"

func Fcntl(fd, command, argument int) (int, error) {
	result, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), uintptr(command), uintptr(argument))
	if errno != 0 {
		return -1, errno
	}
	return int(result), nil
}

func IsNonblock(fd int) (bool, error) {
	flags, err := Fcntl(fd, syscall.F_GETFL, 0)
	return err == nil && HasNonblockFlag(flags), err
}

func HasNonblockFlag(flags int) bool { return flags&syscall.O_NONBLOCK != 0 }

func Eaccess(path string, mode uint32) error { return syscall.Access(path, mode) }
