// Child processes. An overlay adds this file to Go's package syscall.

//go:build wasip1

package syscall

import "unsafe"

//go:wasmimport raftbox process_id
func raftboxProcessID() int32

//go:wasmimport raftbox has_program
//go:noescape
func raftboxHasProgram(path *byte, size uint32) bool

// raftboxStart returns the number of a new process, or a negative error number. The text has its path, its arguments and its
// environment, each with a final 0.
//
//go:wasmimport raftbox start_process
//go:noescape
func raftboxStart(text *byte, size, arguments uint32, input, output, errors int32) int32

// raftboxExit returns a descriptor that is readable when a child has ended, or a negative error number.
//
//go:wasmimport raftbox process_exit
func raftboxExit(pid int32) int32

// raftboxStatus returns the status of a child that has ended, or a negative error number.
//
//go:wasmimport raftbox process_status
func raftboxStatus(pid int32) int32

//go:wasmimport raftbox signal_process
func raftboxSignalProcess(pid int32, signal uint32) uint32

func Getpid() int { return int(raftboxProcessID()) }

// RaftboxHasProgram is for package os/exec.
func RaftboxHasProgram(path string) bool {
	return raftboxHasProgram(unsafe.StringData(path), uint32(len(path)))
}

func StartProcess(path string, args []string, attr *ProcAttr) (int, uintptr, error) {
	if attr == nil {
		attr = &ProcAttr{}
	}
	files := [3]int32{-1, -1, -1}
	if len(attr.Files) > len(files) {
		return 0, 0, ENOSYS
	}
	for place, fd := range attr.Files {
		files[place] = int32(fd)
	}
	folder := attr.Dir
	if folder == "" || folder[0] != '/' {
		folder = joinPath(cwd, folder)
	}
	text := append([]byte(path), 0)
	for _, words := range [][]string{args, {"PWD=" + folder}, attr.Env} {
		for _, word := range words {
			text = append(append(text, word...), 0)
		}
	}
	pid := raftboxStart(&text[0], uint32(len(text)), uint32(len(args)), files[0], files[1], files[2])
	if pid < 0 {
		return 0, 0, Errno(-pid)
	}
	return int(pid), 0, nil
}

// RaftboxExit is for package os.
func RaftboxExit(pid int) (int, error) {
	fd := raftboxExit(int32(pid))
	if fd < 0 {
		return 0, Errno(-fd)
	}
	return int(fd), nil
}

// Wait4 does not wait. Package os does that before.
func Wait4(pid int, status *WaitStatus, _ int, _ *Rusage) (int, error) {
	code := raftboxStatus(int32(pid))
	if code < 0 {
		return 0, Errno(-code)
	}
	if status != nil {
		*status = WaitStatus(code)
	}
	return pid, nil
}

func raftboxKill(pid int, signal Signal) error {
	return errnoErr(Errno(raftboxSignalProcess(int32(pid), uint32(signal))))
}
