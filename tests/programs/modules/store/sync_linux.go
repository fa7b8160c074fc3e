package store

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Sync returns the file that has synced.
func Sync(file *os.File) (string, error) {
	_, name, _, _ := runtime.Caller(0)
	return name, unix.Fdatasync(int(file.Fd()))
}

// Mount makes a call that raftbox lacks.
func Mount() error { return unix.Mount("a", "b", "c", 0, "") }
