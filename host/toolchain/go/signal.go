// Signals that a program sends to itself, and SIGTERM from the host. An overlay adds this file to Go's package os/signal.

//go:build wasip1

package signal

import (
	"os"
	"sync"
	"syscall"
	_ "unsafe" // for go:linkname
)

//go:linkname raftboxOnSignal syscall.raftboxOnSignal
func raftboxOnSignal(deliver func(syscall.Signal) bool)

var (
	raftboxLock sync.Mutex
	// raftboxWanted and raftboxIgnored have the signals that the program handles.
	raftboxWanted, raftboxIgnored [numSig]bool
	// raftboxSent counts the signals on their way.
	raftboxSent sync.WaitGroup
)

func init() {
	raftboxOnSignal(func(sig syscall.Signal) bool {
		raftboxLock.Lock()
		defer raftboxLock.Unlock()
		if int(sig) >= numSig || !raftboxWanted[sig] {
			return int(sig) < numSig && raftboxIgnored[sig]
		}
		raftboxSent.Add(1)
		go func() {
			defer raftboxSent.Done()
			process(sig)
		}()
		return true
	})
}

// raftboxOnSigterm says what SIGTERM does: 0 ends the program, 1 does nothing, and a descriptor gets a byte.
//
//go:wasmimport raftbox on_sigterm
func raftboxOnSigterm(how uint32)

// raftboxOnOthers names the descriptor that gets a byte for each other signal from a parent.
//
//go:wasmimport raftbox on_signals
func raftboxOnOthers(fd uint32)

//go:wasmimport raftbox ignore_signal
func raftboxIgnore(sig uint32, ignores bool)

// raftboxPipe returns the pipe for signals from outside.
var raftboxPipe = sync.OnceValues(func() (*os.File, *os.File) {
	reader, writer, _ := os.Pipe()
	return reader, writer
})

// loop waits for signals from outside. As on Linux, a program that waits for signals is in no deadlock.
func loop() {
	reader, _ := raftboxPipe()
	for sig := make([]byte, 1); ; {
		if _, err := reader.Read(sig); err != nil {
			return
		}
		syscall.Kill(syscall.Getpid(), syscall.Signal(sig[0]))
	}
}

func raftboxSet(sig int, wanted, ignored bool) {
	raftboxLock.Lock()
	defer raftboxLock.Unlock()
	raftboxWanted[sig], raftboxIgnored[sig] = wanted, ignored
	switch {
	case sig != int(syscall.SIGTERM):
		raftboxIgnore(uint32(sig), ignored)
		if wanted {
			_, writer := raftboxPipe()
			raftboxOnOthers(uint32(writer.Fd()))
		}
	case wanted:
		_, writer := raftboxPipe()
		raftboxOnSigterm(uint32(writer.Fd()))
	case ignored:
		raftboxOnSigterm(1)
	default:
		raftboxOnSigterm(0)
	}
}

func enableSignal(sig int)  { raftboxSet(sig, true, false) }
func disableSignal(sig int) { raftboxSet(sig, false, false) }
func ignoreSignal(sig int)  { raftboxSet(sig, false, true) }

func signalIgnored(sig int) bool {
	raftboxLock.Lock()
	defer raftboxLock.Unlock()
	return raftboxIgnored[sig]
}

// raftboxWait waits until all signals have arrived.
func raftboxWait() {
	raftboxSent.Wait()
}
