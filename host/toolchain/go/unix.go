// Rights of files below an open folder, for os.Root. An overlay adds this file to Go's package internal/syscall/unix.

//go:build wasip1

package unix

import (
	"syscall"
	_ "unsafe" // for go:linkname
)

//go:linkname raftboxCreates syscall.raftboxCreates
func raftboxCreates(perm uint32)

//go:linkname raftboxChangeMode syscall.raftboxChangeMode
func raftboxChangeMode(st *syscall.Stat_t, mode uint32) error

//go:linkname raftboxChown syscall.raftboxChown
func raftboxChown(err error, uid, gid int) error

func Mkdirat(dirfd int, path string, mode uint32) error {
	raftboxCreates(mode)
	return wasiMkdirat(dirfd, path, mode)
}

func Fchmodat(dirfd int, path string, mode uint32, flags int) error {
	var st syscall.Stat_t
	if err := Fstatat(dirfd, path, &st, flags); err != nil {
		return err
	}
	return raftboxChangeMode(&st, mode)
}

func Fchownat(dirfd int, path string, uid, gid int, flags int) error {
	var st syscall.Stat_t
	return raftboxChown(Fstatat(dirfd, path, &st, flags), uid, gid)
}
