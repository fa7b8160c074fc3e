// Copies of descriptors, pipes with names, and the state that a process has beside its descriptors.

package main

import (
	"io"
	"os"
	"strings"
	"syscall"
	"time"
)

func copies() {
	fd := create("file", "0123456789")
	other, stranger := must(syscall.Dup(fd)), must(syscall.Open("file", syscall.O_RDWR, 0))
	must(syscall.Seek(fd, 4, io.SeekStart))
	show("place", both(syscall.Seek(other, 0, io.SeekCurrent)), both(syscall.Seek(stranger, 0, io.SeekCurrent)))
	must(call(syscall.SYS_FCNTL, uintptr(fd), syscall.F_SETFL, syscall.O_APPEND, 0))
	show("flags", both(syscall.Write(other, []byte("x"))), content("file"))
	check(syscall.Flock(fd, syscall.LOCK_EX))
	show("own lock", syscall.Flock(other, syscall.LOCK_EX|syscall.LOCK_NB))
	for _, one := range []int{fd, other} {
		show("lock after a close", syscall.Close(one), syscall.Flock(stranger, syscall.LOCK_EX|syscall.LOCK_NB))
	}
	show("numbers", both(call(syscall.SYS_FCNTL, uintptr(stranger), syscall.F_DUPFD, 700, 0)), both(syscall.Dup(fd)), syscall.Dup3(700, 700, 0))
	reader, writer, _ := os.Pipe()
	show("replace", syscall.Dup3(int(writer.Fd()), 700, 0), writer.Close(), both(syscall.Write(700, []byte("kept"))), syscall.Close(700))
	show("end of the pipe", string(must(io.ReadAll(reader))))
	// The number of a descriptor that the poller has, and that is then replaced, can be polled again.
	reader, writer, _ = os.Pipe()
	polled := int(must(call(syscall.SYS_FCNTL, writer.Fd(), syscall.F_DUPFD, 701, 0)))
	check(syscall.SetNonblock(polled, true))
	first := os.NewFile(uintptr(polled), "first")
	check(syscall.Dup3(must(syscall.Dup(int(reader.Fd()))), polled, 0))
	check(syscall.SetNonblock(polled, true))
	second := os.NewFile(uintptr(polled), "second")
	show("deadline after a replacement", second.SetDeadline(time.Now()), second.Close(), first.Close() != nil)
	show("deadline of a file", must(os.Open("file")).SetDeadline(time.Now()))
	for _, device := range []string{"/dev/null", "/dev/urandom"} {
		show(device, must(os.Stat(device)).Sys().(*syscall.Stat_t).Rdev)
	}
}

func namedPipes() {
	show("create", syscall.Mkfifo("pipe", 0o600), syscall.Mkfifo("pipe", 0o600), must(os.Stat("pipe")).Mode())
	show("write alone", both(syscall.Open("pipe", syscall.O_WRONLY|syscall.O_NONBLOCK, 0)))
	text := strings.Repeat("more than a pipe holds", 10_000)
	time.AfterFunc(time.Millisecond, func() {
		fd := must(syscall.Open("pipe", syscall.O_WRONLY, 0))
		show("one write", both(syscall.Write(fd, []byte(text))))
		check(syscall.Close(fd))
	})
	show("wait for a writer", string(must(os.ReadFile("pipe"))) == text)
}

func transfers() {
	from, offset := create("from", "0123456789"), int64(2)
	to := must(syscall.Open("to", syscall.O_RDWR|syscall.O_CREAT, 0o600))
	show("sendfile", both(syscall.Sendfile(to, from, &offset, 3)), offset, content("to"))
	var ends [2]int
	check(syscall.Pipe2(ends[:], syscall.O_NONBLOCK))
	show("splice into a pipe", both(syscall.Splice(from, &offset, ends[1], nil, 100, 0)), offset)
	for range 3 {
		count, err := syscall.Splice(ends[0], nil, to, nil, 4, 0)
		show("splice from a pipe", max(count, 0), err, content("to"))
	}
	_, err := syscall.Splice(from, nil, to, nil, 1, 0)
	show("splice without a pipe", err)
	show("io.Copy", both(io.Copy(must(os.Create("copy")), must(os.Open("to")))), content("copy"))
}

func currentFolder() {
	check(os.MkdirAll("a/b", 0o755))
	check(os.Symlink("a/b", "link"))
	show("through a link", os.Chdir("link"), both(syscall.Getwd()), os.Chdir(".."), both(syscall.Getwd()))
	show("moved", os.Rename(folder+"/a", folder+"/c"), both(syscall.Getwd()), os.WriteFile("file", nil, 0o600), content(folder+"/c/file"))
	open := must(os.Open("b"))
	show("by its descriptor", os.Rename("b", "d"), open.Chdir(), both(syscall.Getwd()))
	show("removed", os.Remove(folder+"/c/d"), both(syscall.Getwd()))
	_, err := os.Stat(strings.Repeat("./", 2048))
	show("long path", err.(*os.PathError).Err)
}

func accessTimes() {
	check(os.WriteFile("file", []byte("x"), 0o644))
	years := func() []int {
		st := must(os.Stat("file")).Sys().(*syscall.Stat_t)
		return []int{time.Unix(st.Atim.Unix()).Year(), time.Unix(st.Mtim.Unix()).Year(), min(time.Unix(st.Ctim.Unix()).Year(), 2020)}
	}
	year := func(number int) time.Time { return time.Date(number, 6, 1, 0, 0, 0, 0, time.UTC) }
	show("a file from before the run is older", time.Since(must(os.Stat("/etc/passwd")).ModTime()) > 2*time.Second)
	show("both", os.Chtimes("file", year(2001), year(2002)), years())
	show("one", os.Chtimes("file", time.Time{}, year(2003)), years())
}
