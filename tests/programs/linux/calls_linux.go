package main

import (
	"fmt"
	"net"
	"os"
	"sort"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// Package syscall lacks these.
const (
	keepSize, punchHole    = 1, 2
	getOwnLock, setOwnLock = 36, 37
)

func create(name, text string) int {
	check(os.WriteFile(name, []byte(text), 0o644))
	return must(syscall.Open(name, syscall.O_RDWR, 0))
}

func content(name string) string { return string(must(os.ReadFile(name))) }

// call makes a system call by its number.
//
//go:uintptrescapes
func call(number, a, b, c, d uintptr) (int, error) {
	result, _, errno := syscall.Syscall6(number, a, b, c, d, 0, 0)
	if errno != 0 {
		return -1, errno
	}
	return int(result), nil
}

// both makes two results one argument of show.
func both[T any](value T, err error) []any { return []any{value, err} }

// calls shows the system calls on open files, by their numbers.
func calls() {
	fd, text, room := uintptr(create("file", "0123456789")), []byte("abcd"), make([]byte, 6)
	parts := func(b []byte) *[2]syscall.Iovec {
		return &[2]syscall.Iovec{{Base: &b[0], Len: 1}, {Base: &b[1], Len: uint64(len(b) - 1)}}
	}
	show("lseek", both(call(syscall.SYS_LSEEK, fd, 2, 0, 0)))
	show("write", both(call(syscall.SYS_WRITE, fd, uintptr(unsafe.Pointer(&text[0])), 2, 0)))
	show("read", both(call(syscall.SYS_READ, fd, uintptr(unsafe.Pointer(&room[0])), 2, 0)), string(room))
	show("writev", both(call(syscall.SYS_WRITEV, fd, uintptr(unsafe.Pointer(parts(text))), 2, 0)), content("file"))
	show("pwrite", both(call(syscall.SYS_PWRITE64, fd, uintptr(unsafe.Pointer(&text[0])), 1, 11)))
	show("pwritev", both(call(syscall.SYS_PWRITEV, fd, uintptr(unsafe.Pointer(parts(text))), 2, 12)), content("file"))
	show("pread", both(call(syscall.SYS_PREAD64, fd, uintptr(unsafe.Pointer(&room[0])), 6, 13)), string(room))
	show("preadv", both(call(syscall.SYS_PREADV, fd, uintptr(unsafe.Pointer(parts(room))), 2, 1)), string(room))
	show("readv", both(call(syscall.SYS_READV, fd, uintptr(unsafe.Pointer(parts(room))), 2, 0)), string(room))
	show("ftruncate", both(call(syscall.SYS_FTRUNCATE, fd, 5, 0, 0)), both(call(syscall.SYS_FCHMOD, fd, 0o600, 0, 0)))
	var st syscall.Stat_t
	show("fstat", both(call(syscall.SYS_FSTAT, fd, uintptr(unsafe.Pointer(&st)), 0, 0)), st.Size, st.Mode, st.Nlink, st.Uid == uint32(os.Getuid()))
	info := must(os.Stat("file"))
	show("Sys", info.Sys().(*syscall.Stat_t).Ino == st.Ino, time.Unix(st.Mtim.Unix()).Equal(info.ModTime()), st.Blksize >= 512)
	var pipe [2]int
	check(syscall.Pipe2(pipe[:], syscall.O_NONBLOCK))
	for _, one := range []int{int(fd), pipe[0], 999} {
		show("fsync and fdatasync", syscall.Fsync(one), syscall.Fdatasync(one))
		show("sync_file_range", syscall.SyncFileRange(one, 0, 4096, 2), syscall.SyncFileRange(one, 0, 0, 8) != nil)
		show("fadvise", both(call(syscall.SYS_FADVISE64, uintptr(one), 0, 0, 4)))
		show("ioctl", both(call(syscall.SYS_IOCTL, uintptr(one), syscall.TCGETS, uintptr(unsafe.Pointer(new([64]byte))), 0)))
	}
	show("read an empty pipe", both(syscall.Read(pipe[0], room)))
	check(syscall.SetNonblock(pipe[0], false))
	time.AfterFunc(time.Millisecond, func() { must(syscall.Write(pipe[1], text)) })
	show("wait for a pipe", both(syscall.Read(pipe[0], room)))
	const known = syscall.O_ACCMODE | syscall.O_APPEND | syscall.O_SYNC
	for _, flag := range []int{syscall.O_RDONLY, syscall.O_WRONLY | syscall.O_DSYNC, syscall.O_RDWR | syscall.O_SYNC | syscall.O_APPEND} {
		own := uintptr(must(syscall.Open("file", flag, 0)))
		before := must(call(syscall.SYS_FCNTL, own, syscall.F_GETFL, 0, 0))
		must(call(syscall.SYS_FCNTL, own, syscall.F_SETFL, uintptr(before^syscall.O_APPEND), 0))
		show("flags", before&known, must(call(syscall.SYS_FCNTL, own, syscall.F_GETFL, 0, 0))&known, both(call(syscall.SYS_CLOSE, own, 0, 0, 0)))
	}
	direct := must(os.OpenFile("direct", os.O_RDWR|os.O_CREATE|syscall.O_DIRECT, 0o600))
	page := must(syscall.Mmap(-1, 0, 4096, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON))
	show("O_DIRECT", both(direct.WriteAt(page, 4096)), both(direct.Read(page)))
}

// paths shows the system calls on names below an open folder.
func paths() {
	check(os.Mkdir("folder", 0o755))
	folder := must(syscall.Open("folder", syscall.O_RDONLY|syscall.O_DIRECTORY, 0))
	at, name := uintptr(folder), func(text string) unsafe.Pointer { return unsafe.Pointer(must(syscall.BytePtrFromString(text))) }
	show("openat", must(call(syscall.SYS_OPENAT, at, uintptr(name("file")), syscall.O_CREAT, 0o640)) > 2)
	show("mkdirat", syscall.Mkdirat(folder, "inner", 0o700), syscall.Mkdirat(folder, "inner", 0o700))
	show("renameat", syscall.Renameat(folder, "file", folder, "new"), syscall.Renameat(folder, "file", folder, "new"))
	show("symlinkat", both(call(syscall.SYS_SYMLINKAT, uintptr(name("new")), at, uintptr(name("link")), 0)))
	show("linkat", both(call(syscall.SYS_LINKAT, at, uintptr(name("new")), at, uintptr(name("second")))))
	room := make([]byte, 64)
	show("readlinkat", both(call(syscall.SYS_READLINKAT, at, uintptr(name("link")), uintptr(unsafe.Pointer(&room[0])), 64)), string(room[:3]))
	show("fchmodat", syscall.Fchmodat(folder, "link", 0o400, 0), must(os.Stat("folder/new")).Mode(), syscall.Fchownat(folder, "new", 0, 0, 0))
	show("access", syscall.Access("folder/new", 4), syscall.Access("folder/new", 2), syscall.Access("none", 0))
	times := &[2]syscall.Timespec{{Sec: 5}, {Sec: 7}}
	show("utimensat", both(call(syscall.SYS_UTIMENSAT, at, uintptr(name("new")), uintptr(unsafe.Pointer(times)), 0)), must(os.Stat("folder/new")).ModTime().Unix())
	var names []string
	for count := 1; count > 0; _, _, names = syscall.ParseDirent(room[:count], -1, names) {
		count = must(syscall.ReadDirent(folder, room))
	}
	sort.Strings(names)
	show("getdents", names)
	show("unlinkat", syscall.Unlinkat(folder, "inner"), syscall.Unlinkat(folder, "link"), both(call(syscall.SYS_UNLINKAT, at, uintptr(name("inner")), 0x200, 0)))
	show("getcwd", both(call(syscall.SYS_GETCWD, uintptr(unsafe.Pointer(&room[0])), 2, 0, 0)))
}

// space shows how a program reserves room, and asks for it.
func space() {
	fd := create("file", "0123456789")
	for _, one := range [][3]int64{{0, 2, 2}, {0, 8, 4}, {keepSize, 0, 1 << 20}, {keepSize | punchHole, 1, 2}, {punchHole, 0, 1}, {0, 0, 0}, {0, -1, 1}} {
		show("fallocate", one, syscall.Fallocate(fd, uint32(one[0]), one[1], one[2]), content("file"))
	}
	show("fallocate for reading", syscall.Fallocate(must(syscall.Open("file", 0, 0)), 0, 0, 1))
	var disk, same syscall.Statfs_t
	show("statfs", syscall.Statfs(".", &disk), syscall.Fstatfs(fd, &same), disk.Type == same.Type, 0 < disk.Bavail && disk.Bavail <= disk.Blocks)
	show("statfs of others", syscall.Statfs("none", &disk), syscall.Statfs("/proc", &disk), disk.Type)
}

// locks shows which locks keep which others away.
func locks() {
	one, two := create("file", "0123456789"), create("file", "0123456789")
	for _, step := range [][2]int{{one, syscall.LOCK_SH}, {two, syscall.LOCK_SH}, {two, syscall.LOCK_UN}, {one, syscall.LOCK_EX}, {two, syscall.LOCK_SH}, {two, 0}} {
		show("flock", step[1], syscall.Flock(step[0], step[1]|syscall.LOCK_NB))
	}
	time.AfterFunc(time.Millisecond, func() { check(syscall.Flock(one, syscall.LOCK_UN)) })
	show("wait for flock", syscall.Flock(two, syscall.LOCK_EX))
	check(syscall.Flock(two, syscall.LOCK_SH))
	check(syscall.Flock(one, syscall.LOCK_SH))
	show("a failed upgrade gives up its lock", syscall.Flock(one, syscall.LOCK_EX|syscall.LOCK_NB), syscall.Flock(two, syscall.LOCK_EX|syscall.LOCK_NB))
	lock := func(what string, fd, command int, kind int16, start, length int64) {
		lock := syscall.Flock_t{Type: kind, Start: start, Len: length}
		err := syscall.FcntlFlock(uintptr(fd), command, &lock)
		show(what, err, lock.Type, lock.Start, lock.Len, int(lock.Pid) == os.Getpid(), lock.Pid == -1)
	}
	lock("a process locks", one, syscall.F_SETLK, syscall.F_WRLCK, 2, 4)
	lock("and again", two, syscall.F_SETLKW, syscall.F_WRLCK, 6, 2)
	lock("it sees no lock of its own", two, syscall.F_GETLK, syscall.F_WRLCK, 0, 0)
	lock("a descriptor sees it", two, getOwnLock, syscall.F_RDLCK, 0, 0)
	lock("and cannot lock", two, setOwnLock, syscall.F_RDLCK, 7, 1)
	lock("the middle is freed", one, syscall.F_SETLK, syscall.F_UNLCK, 5, -1)
	lock("a descriptor locks it", two, setOwnLock, syscall.F_WRLCK, 4, 1)
	lock("the rest stays", two, getOwnLock, syscall.F_RDLCK, 4, 0)
	reader := must(syscall.Open("file", syscall.O_RDONLY, 0))
	lock("a reader cannot lock for writing", reader, syscall.F_SETLK, syscall.F_WRLCK, 9, 1)
	check(syscall.Close(reader))
	lock("any close ends the locks of a process", one, getOwnLock, syscall.F_WRLCK, 0, 0)
	check(syscall.Close(two))
	lock("its own close ends those of a descriptor", one, getOwnLock, syscall.F_WRLCK, 0, 0)
	lock("a negative start", one, syscall.F_SETLK, syscall.F_WRLCK, -1, 1)
}

// mappings shows that a file and its mappings are one.
func mappings() {
	const readWrite = syscall.PROT_READ | syscall.PROT_WRITE
	fd := create("file", strings.Repeat("0123", 2048))
	shared := must(syscall.Mmap(fd, 0, 3*4096, readWrite, syscall.MAP_SHARED))
	private := must(syscall.Mmap(fd, 0, 4096, readWrite, syscall.MAP_PRIVATE))
	second := must(syscall.Mmap(fd, 4096, 4096, syscall.PROT_READ, syscall.MAP_SHARED))
	start := uintptr(unsafe.Pointer(&shared[0]))
	private[1], shared[0], shared[4096] = 'p', 's', 't'
	must(syscall.Pwrite(fd, []byte("w"), 2))
	show("writes", content("file")[:4], string(shared[:4]), private[1])
	show("msync", both(call(syscall.SYS_MSYNC, start, 8192, syscall.MS_SYNC, 0)), string(second[:2]))
	show("wrong msync", both(call(syscall.SYS_MSYNC, start+1, 1, syscall.MS_SYNC, 0)), both(call(syscall.SYS_MSYNC, start, 1, syscall.MS_SYNC|syscall.MS_ASYNC, 0)))
	show("madvise", syscall.Madvise(private, syscall.MADV_DONTNEED), string(private[:4]), syscall.Madvise(shared, syscall.MADV_RANDOM))
	check(syscall.Ftruncate(fd, 2))
	check(syscall.Ftruncate(fd, 5*4096))
	show("after a truncation", string(shared[:4]), second[0])
	shared[8192] = 'u'
	show("munmap", syscall.Munmap(shared), content("file")[8192])
	huge := must(syscall.Mmap(fd, 0, 10<<30, syscall.PROT_READ, syscall.MAP_SHARED))
	show("more than the memory", huge[8192])
	check(syscall.Munmap(huge))

	raw := func(address, _ uintptr, errno syscall.Errno) []byte {
		show("raw", errno)
		return unsafe.Slice(*(**byte)(unsafe.Pointer(&address)), 5*4096)
	}
	small := raw(syscall.Syscall6(syscall.SYS_MMAP, 0, 4096, syscall.PROT_READ, syscall.MAP_SHARED, uintptr(fd), 0))
	show("mprotect", syscall.Mprotect(small[:4096], readWrite), syscall.Mlock(small[:4096]), syscall.Munlock(small[:4096]))
	small[3] = 'v'
	large := raw(syscall.Syscall6(syscall.SYS_MREMAP, uintptr(unsafe.Pointer(&small[0])), 4096, 5*4096, 1, 0, 0))
	check(syscall.Close(fd))
	show("munmap of the middle", both(call(syscall.SYS_MUNMAP, uintptr(unsafe.Pointer(&large[4096])), 4096, 0, 0)))
	large[4*4096] = 'x'
	show("mremap", string(large[:4]), large[8192], content("file")[4*4096])
	for range 2 {
		memory := must(syscall.Mmap(-1, 0, 100, readWrite, syscall.MAP_PRIVATE|syscall.MAP_ANON))
		memory[0]++
		show("memory", memory[0])
		check(syscall.Munmap(memory))
	}
	fd = create("two", "......")
	one, other := must(syscall.Mmap(fd, 0, 6, readWrite, syscall.MAP_SHARED)), must(syscall.Mmap(fd, 0, 6, readWrite, syscall.MAP_SHARED))
	one[0], other[2], one[4] = 'a', 'b', 'c'
	show("two mappings", syscall.Munmap(one[:3]), syscall.Munmap(one), syscall.Munmap(other), syscall.Munmap(other), content("two"))
	reader, folder := must(syscall.Open("file", 0, 0)), must(syscall.Open(".", 0, 0))
	for _, one := range [][3]int{{reader, 0, readWrite}, {reader, 1, syscall.PROT_READ}, {folder, 0, syscall.PROT_READ}, {999, 0, syscall.PROT_READ}} {
		_, err := syscall.Mmap(one[0], int64(one[1]), 4096, one[2], syscall.MAP_SHARED)
		show("refused", err)
	}
}

// offsets shows the calls whose offset is not the one that they get.
func offsets() {
	const data, hole = 3, 4
	fd, appends := create("file", "012"), must(syscall.Open("file", syscall.O_WRONLY|syscall.O_APPEND, 0))
	show("pwrite appends", both(syscall.Pwrite(appends, []byte("3"), 0)), content("file"))
	for _, one := range [][2]int{{1, data}, {1, hole}, {4, data}, {4, hole}, {0, 9}} {
		at, err := syscall.Seek(fd, int64(one[0]), one[1])
		show("lseek", one, err == nil && at == int64(one[0]), err == nil && at == 4, err)
	}
}

// rawPipes shows that the pipes of system calls wait, and what poll says of them.
func rawPipes() {
	poll := func(fd int) int16 {
		polled := &[4]int16{int16(fd), 0, syscall.EPOLLIN | syscall.EPOLLOUT}
		call(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(polled)), 1, uintptr(unsafe.Pointer(&syscall.Timespec{})), 0)
		return polled[3]
	}
	for closed := range 2 {
		ends := make([]int, 2)
		check(syscall.Pipe(ends))
		time.AfterFunc(time.Millisecond, func() { must(syscall.Write(ends[1], []byte("x"))) })
		show("read", both(syscall.Read(ends[0], make([]byte, 1))), poll(ends[0]), poll(ends[1]))
		check(syscall.Close(ends[closed]))
		show("one end is closed", poll(ends[0]), poll(ends[1]))
	}
}

// events shows what inotify reports, and waits for it with epoll.
func events() {
	watcher, epoll := must(syscall.InotifyInit1(syscall.IN_NONBLOCK)), must(syscall.EpollCreate1(0))
	const changes = syscall.IN_ALL_EVENTS &^ (syscall.IN_ACCESS | syscall.IN_OPEN | syscall.IN_CLOSE_NOWRITE)
	wanted := &syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: 7}
	show("epoll_ctl", syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, watcher, wanted), syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, watcher, wanted))
	report := func(what string, err error) {
		ready, room := make([]syscall.EpollEvent, 2), make([]byte, 4096)
		count, _ := syscall.EpollWait(epoll, ready, 1)
		found := []any{err, count, ready[0].Fd}
		count, _ = syscall.Read(watcher, room)
		for room = room[:max(count, 0)]; len(room) > 0; {
			event := (*syscall.InotifyEvent)(unsafe.Pointer(&room[0]))
			found = append(found, event.Wd, event.Mask, event.Cookie != 0, strings.TrimRight(string(room[16:16+event.Len]), "\x00"))
			room = room[16+event.Len:]
		}
		show(what, found...)
	}
	show("watch", both(syscall.InotifyAddWatch(watcher, ".", changes)), both(syscall.InotifyAddWatch(watcher, "none", changes)))
	report("nothing", nil)
	report("create", os.WriteFile("file", []byte("text"), 0o600))
	show("watch a file", both(syscall.InotifyAddWatch(watcher, "file", changes)))
	report("chmod", os.Chmod("file", 0o644))
	report("rename", os.Rename("file", "new"))
	report("remove", os.Remove("new"))
	report("mkdir", os.Mkdir("folder", 0o755))
	_, err := syscall.InotifyRmWatch(watcher, 1)
	report("end", err)
	check(os.WriteFile("held", []byte("text"), 0o600))
	must(syscall.InotifyAddWatch(watcher, "held", syscall.IN_ALL_EVENTS))
	held := must(os.Open("held"))
	must(held.Read(make([]byte, 1)))
	show("whole events", both(syscall.Read(watcher, make([]byte, 8))), both(syscall.Read(watcher, make([]byte, 24))))
	report("remove an open file", os.Remove("held"))
	report("close it", held.Close())
	file := os.NewFile(uintptr(watcher), "watcher")
	must(syscall.InotifyAddWatch(watcher, ".", syscall.IN_DELETE))
	time.AfterFunc(time.Millisecond, func() { check(os.Remove("folder")) })
	show("as a file", file.SetDeadline(time.Now().Add(time.Minute)), both(file.Read(make([]byte, 64))))
	polled := &[2]int32{int32(watcher), syscall.EPOLLIN}
	show("ppoll", both(call(syscall.SYS_PPOLL, uintptr(unsafe.Pointer(polled)), 1, uintptr(unsafe.Pointer(&syscall.Timespec{})), 0)))
}

// rawSockets shows the system calls on the descriptor of a connection.
func rawSockets() {
	const userTimeout = 18
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	connection := must(net.Dial("tcp", listener.Addr().String())).(*net.TCPConn)
	other := must(listener.Accept())
	check(must(connection.SyscallConn()).Control(func(number uintptr) {
		fd := int(number)
		show("option", syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, userTimeout, 5000), both(syscall.GetsockoptInt(fd, syscall.IPPROTO_TCP, userTimeout)))
		show("linger", syscall.SetsockoptLinger(fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1, Linger: 1}))
		own, peer := must(syscall.Getsockname(fd)).(*syscall.SockaddrInet4), must(syscall.Getpeername(fd)).(*syscall.SockaddrInet4)
		show("addresses", own.Addr, own.Port == other.RemoteAddr().(*net.TCPAddr).Port, peer.Port == listener.Addr().(*net.TCPAddr).Port)
		show("shutdown", syscall.Shutdown(fd, syscall.SHUT_WR), both(other.Read(make([]byte, 1))))
	}))
	show("option of a file", syscall.SetsockoptInt(create("file", ""), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1))
}

// system shows what libraries for metrics ask.
func system() {
	var name syscall.Utsname
	var memory syscall.Sysinfo_t
	var limit syscall.Rlimit
	var now syscall.Timespec
	show("uname", syscall.Uname(&name), name.Sysname[:6])
	show("sysinfo", syscall.Sysinfo(&memory), memory.Totalram > memory.Freeram, syscall.Getrusage(syscall.RUSAGE_SELF, &syscall.Rusage{}))
	show("limits", syscall.Setrlimit(syscall.RLIMIT_CORE, &limit), syscall.Getrlimit(syscall.RLIMIT_CORE, &limit), limit, syscall.Getrlimit(99, &limit))
	show("clock", both(call(syscall.SYS_CLOCK_GETTIME, 0, uintptr(unsafe.Pointer(&now)), 0, 0)), time.Since(time.Unix(now.Unix())) < time.Minute)
	show("identity", must(call(syscall.SYS_GETPID, 0, 0, 0, 0)) == os.Getpid(), must(call(syscall.SYS_GETUID, 0, 0, 0, 0)) == os.Getuid())
	show("processors", must(call(syscall.SYS_SCHED_GETAFFINITY, 0, 1024, uintptr(unsafe.Pointer(new([1024]byte))), 0)) >= 8)
	show("stat", len(strings.Fields(content("/proc/self/stat"))), len(strings.Fields(content("/proc/self/statm"))), len(strings.Fields(content("/proc/loadavg"))))
	for _, file := range []string{"/proc/meminfo", "/proc/stat", "/proc/cpuinfo", "/proc/self/status", "/proc/self/limits"} {
		show(file, strings.Fields(content(file))[0])
	}
	show("/sys", content("/sys/devices/system/cpu/possible")[:1])
}

func init() { roles["dirty"], roles["durable"] = dirty, durable }

// durable meets two failed syncs, at 1 s and at 2 s. After a restart it prints what its disk has kept.
func durable() {
	if info, err := os.Stat("/tmp/file"); err == nil {
		age := func(path string) time.Duration {
			return must(os.Stat(path)).ModTime().Sub(info.ModTime()).Round(time.Second)
		}
		var disk syscall.Statfs_t
		check(syscall.Statfs("/tmp", &disk))
		fmt.Println("kept", content("/tmp/mapped"), age("/tmp/mapped"), age("/tmp/old") < -time.Hour, age("/tmp"), disk.Blocks-disk.Bfree)
		return
	}
	one, other, mapped := create("/tmp/file", "."), create("/tmp/file", "."), create("/tmp/mapped", ".")
	large := create("/tmp/old", "")
	fmt.Println("room", syscall.Ftruncate(large, 2<<20), syscall.Fallocate(large, 0, 0, 2<<20), syscall.Fallocate(large, 0, 4096, 8192))
	check(os.Chtimes("/tmp/old", time.Time{}, time.Unix(1, 0)))
	for _, fd := range []int{one, mapped, large, must(syscall.Open("/tmp", 0, 0))} {
		check(syscall.Fsync(fd))
	}
	time.Sleep(time.Second)
	must(syscall.Pwrite(other, []byte("x"), 0))
	fmt.Println("syncs", syscall.Fsync(one), syscall.Fsync(must(syscall.Open("/tmp/file", 0, 0))), syscall.Fsync(other), syscall.Fsync(other))
	time.Sleep(time.Second)
	page := must(syscall.Mmap(mapped, 0, 1, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
	for range 2 {
		copy(page, "x")
		fmt.Println("msync", both(call(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&page[0])), 1, syscall.MS_SYNC, 0)))
	}
	time.Sleep(time.Hour)
}

// dirty prints two pages of a mapped file, then changes both, and syncs only the first.
func dirty() {
	fd := must(syscall.Open("/tmp/pages", syscall.O_RDWR|syscall.O_CREAT|syscall.O_DIRECT, 0o600))
	check(syscall.Ftruncate(fd, 1<<30))
	hasRun := false
	go func() { hasRun = true }()
	check(syscall.Fdatasync(fd))
	_, err := syscall.Write(fd, []byte("short"))
	fmt.Printf("others run during fdatasync: %v; unaligned O_DIRECT: %v\n", hasRun, err)
	check(must(os.Open("/tmp")).Sync())
	pages := must(syscall.Mmap(fd, 0, 1<<30, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
	fmt.Println("found", []byte{pages[0], pages[1<<29]})
	pages[0], pages[1<<29] = 1, 1
	must(call(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&pages[0])), 4096, syscall.MS_SYNC, 0))
	for {
		time.Sleep(time.Second)
	}
}
