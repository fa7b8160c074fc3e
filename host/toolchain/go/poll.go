// A sync that only one goroutine waits for. An overlay adds this file to Go's package internal/poll.

//go:build wasip1

package poll

import "syscall"

// raftboxSync starts to write a file to the disk. It returns a descriptor that can be read when the disk has answered, 0 if
// the ordinary call must be used, or a negative error number.
//
//go:wasmimport raftbox sync
//go:noescape
func raftboxSync(fd int32) int32

// raftboxSynced returns the error number of the answer.
//
//go:wasmimport raftbox synced
//go:noescape
func raftboxSynced(answer int32) uint32

// Fsync writes the file to the disk. Other goroutines run meanwhile.
func (fd *FD) Fsync() error {
	if err := fd.incref(); err != nil {
		return err
	}
	defer fd.decref()
	number := raftboxSync(int32(fd.Sysfd))
	switch {
	case number == 0:
		return fd.wasiFsync()
	case number < 0:
		return syscall.Errno(-number)
	}
	answer := FD{Sysfd: int(number)}
	defer answer.Close()
	if err := answer.Init("file", true); err != nil {
		return err
	}
	if err := answer.pd.waitRead(false); err != nil {
		return err
	}
	if errno := raftboxSynced(number); errno != 0 {
		return syscall.Errno(errno)
	}
	return nil
}
