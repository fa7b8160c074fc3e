// Waits of one goroutine: for a sync, or in a call that blocks. An overlay adds this file to Go's package internal/poll.

//go:build wasip1

package poll

import "syscall"

// raftboxSynced returns the error number of the answer.
//
//go:wasmimport raftbox synced
//go:noescape
func raftboxSynced(answer int32) uint32

func init() { syscall.RaftboxAwait, syscall.RaftboxWait = raftboxAwait, raftboxWait }

func raftboxWait(number int, writes bool) error {
	own := FD{Sysfd: number}
	defer own.Close()
	if err := own.Init("file", true); err != nil {
		return err
	} else if writes {
		return own.pd.waitWrite(false)
	}
	return own.pd.waitRead(false)
}

// raftboxAwait waits for the answer of the disk. Other goroutines run meanwhile.
func raftboxAwait(number int32) error {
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
