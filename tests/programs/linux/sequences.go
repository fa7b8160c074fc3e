package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// sequences prints one line for each seed in a range: random calls, each with its result.
func sequences(kind, from, to string) {
	run := map[string]func(*sequence){"files": fileCalls, "sockets": socketCalls}[kind]
	for seed := must(strconv.Atoi(from)); seed < must(strconv.Atoi(to)); seed++ {
		calls := sequence{Rand: rand.New(rand.NewSource(int64(seed)))}
		run(&calls)
		fmt.Println(strings.Join(calls.results, "; "))
	}
}

type sequence struct {
	*rand.Rand
	results []string
}

// note records a call with its results. Errors lose their paths and addresses.
func (s *sequence) note(call string, results ...any) {
	for place, result := range results {
		if err, ok := result.(error); ok {
			for errors.Unwrap(err) != nil {
				err = errors.Unwrap(err)
			}
			results[place] = err
		}
	}
	s.results = append(s.results, call+": "+strings.TrimSpace(fmt.Sprintln(results...)))
}

func oneOf[T any](s *sequence, choices ...T) T { return choices[s.Intn(len(choices))] }

func (s *sequence) path() string {
	return oneOf(s, "a", "b", "d", oneOf(s, "a", "b", "d", "d/a", "d/d", "a/b")) + oneOf(s, "", "", "", "", "", "", "", "/", "/.")
}

func fileCalls(s *sequence) {
	root := must(os.MkdirTemp("", "linux"))
	check(os.Chdir(root))
	check(os.Mkdir("d", 0o755))
	var open []*os.File
	for range 24 {
		if len(open) > 0 && s.Intn(3) == 0 {
			descriptorCall(s, open)
		} else if s.Intn(4) > 0 {
			nameCall(s, s.path(), s.path())
		} else {
			path, flags := s.path(), oneOf(s, os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_RDWR)
			words := strconv.Itoa(flags)
			for place, flag := range []int{os.O_CREATE, os.O_EXCL, os.O_TRUNC, os.O_APPEND} {
				if s.Intn(3) == 0 || place == 0 && s.Intn(2) == 0 {
					flags, words = flags|flag, words+"cxta"[place:place+1]
				}
			}
			file, err := os.OpenFile(path, flags, 0o644)
			if s.note("open "+path+" "+words, err); err == nil {
				open = append(open, file)
			}
		}
	}
	for _, file := range open {
		file.Close()
	}
	check(os.Chdir("/"))
	check(os.RemoveAll(root))
}

// describe returns the type of a file, and the size of a regular one.
func describe(info os.FileInfo, err error) any {
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		return info.Size()
	}
	return info.Mode().Type()
}

func nameCall(s *sequence, path, other string) {
	switch call := oneOf(s, "mkdir", "unlink", "rmdir", "rename", "link", "symlink", "stat", "lstat", "readlink", "truncate", "read", "write", "list"); call {
	case "mkdir":
		s.note("mkdir "+path, os.Mkdir(path, 0o755))
	case "unlink":
		s.note("unlink "+path, syscall.Unlink(path))
	case "rmdir":
		s.note("rmdir "+path, syscall.Rmdir(path))
	case "rename":
		s.note("rename "+path+" "+other, syscall.Rename(path, other))
	case "link":
		s.note("link "+path+" "+other, os.Link(path, other))
	case "symlink":
		s.note("symlink "+path+" "+other, os.Symlink(path, other))
	case "stat":
		s.note("stat "+path, describe(os.Stat(path)))
	case "lstat":
		s.note("lstat "+path, describe(os.Lstat(path)))
	case "readlink":
		target, err := os.Readlink(path)
		s.note("readlink "+path, target, err)
	case "truncate":
		s.note("truncate "+path, os.Truncate(path, int64(s.Intn(6))))
	case "read":
		bytes, err := os.ReadFile(path)
		s.note("read "+path, bytes, err)
	case "write":
		s.note("write "+path, os.WriteFile(path, []byte{1, 2, 3}, 0o644))
	case "list":
		entries, err := os.ReadDir(path)
		s.note("list "+path, entries, err)
	}
}

func descriptorCall(s *sequence, open []*os.File) {
	number, bytes, at := s.Intn(len(open)), []byte{7, 8, 9}[:s.Intn(4)], int64(s.Intn(8))
	file, call := open[number], oneOf(s, "read", "write", "pread", "pwrite", "seek", "ftruncate", "fstat", "fsync", "close")
	name := fmt.Sprint(call, " #", number, " ", len(bytes), " at ", at)
	transfer := func(count int, err error) { s.note(name, bytes[:count], err) }
	switch call {
	case "read":
		transfer(file.Read(bytes))
	case "write":
		transfer(file.Write(bytes))
	case "pread":
		transfer(file.ReadAt(bytes, at))
	case "pwrite":
		transfer(file.WriteAt(bytes, at))
	case "seek":
		// Positions in a folder depend on the file system.
		if whence := s.Intn(3); describe(file.Stat()) != os.ModeDir {
			position, err := file.Seek(at-3, whence)
			s.note(name, whence, position, err)
		}
	case "ftruncate":
		s.note(name, file.Truncate(at))
	case "fstat":
		s.note(name, describe(file.Stat()))
	case "fsync":
		s.note(name, file.Sync())
	case "close":
		s.note(name, file.Close())
	}
}

// readNow reads without waiting. Within one machine, Linux delivers a segment before the call that sends it returns.
func readNow(conn *net.TCPConn, bytes []byte) (count int, failure error) {
	raw, err := conn.SyscallConn()
	if err == nil {
		err = raw.Read(func(fd uintptr) bool {
			count, failure = syscall.Read(int(fd), bytes)
			return true
		})
	}
	if err != nil {
		return 0, err
	}
	return max(count, 0), failure
}

func socketCalls(s *sequence) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	ends := []*net.TCPConn{must(net.Dial("tcp", listener.Addr().String())).(*net.TCPConn)}
	for range 14 {
		if len(ends) == 1 && s.Intn(3) > 0 {
			if s.Intn(12) == 0 {
				s.note("close the listener", listener.Close())
			}
			conn, err := listener.Accept()
			if s.note("accept", err); err == nil {
				ends = append(ends, conn.(*net.TCPConn))
			}
			continue
		}
		number := s.Intn(len(ends))
		end, call := ends[number], oneOf(s, "write", "write", "write", "read", "read", "read", "read", "end writing", "end reading", oneOf(s, "close", "close", "reset"))
		name, bytes := fmt.Sprint(call, " #", number), []byte{1, 2, 3}[:1+s.Intn(3)]
		transfer := func(count int, err error) { s.note(name, bytes[:count], err) }
		switch call {
		case "write":
			transfer(end.Write(bytes))
		case "read":
			transfer(readNow(end, bytes))
		case "end writing":
			s.note(name, end.CloseWrite())
		case "end reading":
			s.note(name, end.CloseRead())
		case "close":
			s.note(name, end.Close())
		case "reset":
			s.note(name, end.SetLinger(0), end.Close())
		}
	}
	for _, end := range ends {
		end.Close()
	}
}

// fairness shows that a goroutine that never waits does not keep others from their connections and syncs.
func fairness() {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	var isDone atomic.Bool
	go func() {
		must(io.ReadAll(must(listener.Accept())))
		check(must(os.Create("file")).Sync())
		isDone.Store(true)
	}()
	runtime.Gosched()
	go func() { must(net.Dial("tcp", listener.Addr().String())).Close() }()
	for !isDone.Load() {
		runtime.Gosched()
	}
	show("a loop with Gosched ends", true)
}
