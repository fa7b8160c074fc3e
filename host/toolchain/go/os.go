// What Linux has and WASI lacks. An overlay adds this file to Go's package os.

//go:build wasip1

package os

import (
	"syscall"
	_ "unsafe" // for go:linkname
)

// Pipe returns a connected pair of files. Reads from r return bytes written to w.
func Pipe() (r *File, w *File, err error) {
	var ends [2]int
	if err := syscall.RaftboxPipe(ends[:]); err != nil {
		return nil, nil, NewSyscallError("pipe", err)
	}
	return newFile(ends[0], "|0", kindPipe, false), newFile(ends[1], "|1", kindPipe, false), nil
}

// Getpagesize returns the size of a page of memory. That of WebAssembly is larger.
func Getpagesize() int {
	return 4096
}

//go:linkname raftboxComplete syscall.setDefaultMode
func raftboxComplete(st *syscall.Stat_t)

// fillFileStatFromSys also sets the rights, which are those of the file.
func fillFileStatFromSys(fs *fileStat, name string) {
	raftboxComplete(&fs.sys)
	wasifillFileStatFromSys(fs, name)
	fs.mode = fs.mode&^ModePerm | FileMode(fs.sys.Mode)&ModePerm
	if fs.sys.Mode&syscall.S_IFMT == syscall.S_IFIFO {
		fs.mode |= ModeNamedPipe
	}
	for bit, mode := range map[uint32]FileMode{syscall.S_ISUID: ModeSetuid, syscall.S_ISGID: ModeSetgid, syscall.S_ISVTX: ModeSticky} {
		if fs.sys.Mode&bit != 0 {
			fs.mode |= mode
		}
	}
}

// executable returns the file of the program. In a cluster there is none, so it returns the path by which the program was started.
func executable() (string, error) {
	if path, err := Readlink("/proc/" + raftboxDigits(Getpid()) + "/exe"); err == nil {
		return path, nil
	}
	if len(Args) == 0 || Args[0] == "" {
		return "", ErrNotExist
	}
	if Args[0][0] == '/' {
		return Args[0], nil
	}
	return joinPath(raftboxStart, Args[0]), nil
}

// raftboxStart is the folder in which the program was started.
var raftboxStart, _ = Getwd()

func raftboxDigits(number int) string {
	if number < 10 {
		return string(rune('0' + number))
	}
	return raftboxDigits(number/10) + raftboxDigits(number%10)
}
