package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// cause returns the error of the system, without the addresses before it.
func cause(err error) error {
	var number syscall.Errno
	if errors.As(err, &number) {
		return number
	}
	return err
}

// unixSockets shows the files of Unix sockets, and their three kinds.
func unixSockets() {
	bytes := make([]byte, 4)
	listener := must(net.ListenUnix("unix", &net.UnixAddr{Name: "socket"}))
	check(os.Chmod("socket", 0o600))
	show("file", must(os.Stat("socket")).Mode(), must(os.ReadDir("."))[0].Type(), both(os.Open("socket")))
	check(os.Rename("socket", "moved"))
	client, server := must(net.Dial("unix", "moved")), must(listener.Accept())
	show("names", client.RemoteAddr(), client.LocalAddr(), server.LocalAddr())
	must(client.Write([]byte("unread")))
	check(server.Close())
	show("reset", cause(second(client.Read(bytes))), second(client.Read(bytes)), cause(second(client.Write(bytes))))
	check(listener.Close())
	show("stale", second(net.Dial("unix", "moved")), second(net.Listen("unix", "moved")))

	receiver := must(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: "datagrams"}))
	show("other kind", second(net.Dial("unix", "datagrams")))
	sender := must(net.Dial("unixgram", "datagrams"))
	must(sender.Write([]byte("too long")))
	count, _, flags, _, err := receiver.ReadMsgUnix(bytes, nil)
	show("cut", count, flags&syscall.MSG_TRUNC != 0, err, receiver.Close(), cause(second(sender.Write(bytes))))

	ends := must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET, 0))
	go func() {
		must(syscall.Write(ends[0], []byte("a")))
		must(syscall.Write(ends[0], []byte("bc")))
		check(syscall.Close(ends[0]))
	}()
	show("pair", must(syscall.Read(ends[1], bytes)), must(syscall.Read(ends[1], bytes)), must(syscall.Read(ends[1], bytes)))
	show("peer", must(syscall.GetsockoptUcred(ends[1], syscall.SOL_SOCKET, syscall.SO_PEERCRED)).Pid == int32(os.Getpid()))
}

// descriptors shows that a message keeps a descriptor open until somebody reads or drops it.
func descriptors() {
	ends, bytes, control := must(syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)), make([]byte, 9), make([]byte, 64)
	var pipe [2]int
	check(syscall.Pipe2(pipe[:], syscall.O_NONBLOCK))
	for range 3 {
		check(syscall.Sendmsg(ends[0], []byte("x"), syscall.UnixRights(pipe[1]), nil, 0))
	}
	check(syscall.Close(pipe[1]))
	count, length, flags, _, err := syscall.Recvmsg(ends[1], bytes, control, 0)
	copied := must(syscall.ParseUnixRights(&must(syscall.ParseSocketControlMessage(control[:length]))[0]))[0]
	show("received", count, length, flags, err, both(syscall.Write(copied, []byte("ab"))), syscall.Close(copied))
	count, length, flags, _, err = syscall.Recvmsg(ends[1], bytes, nil, 0)
	show("no room", count, length, flags, err)
	show("in a message", both(syscall.Read(pipe[0], bytes)), both(syscall.Read(pipe[0], bytes)))
	show("dropped", syscall.Close(ends[1]), both(syscall.Read(pipe[0], bytes)))
}

func second[T any](_ T, err error) error { return err }

// ownSockets shows sockets that a program makes with system calls.
func ownSockets() {
	open := func() int { return must(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)) }
	listener, client, bytes := open(), open(), make([]byte, 9)
	check(syscall.Bind(listener, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	at := must(syscall.Getsockname(listener))
	show("bound", syscall.Bind(listener, at), syscall.Bind(open(), at), syscall.Connect(open(), at), second(syscall.Getpeername(listener)))
	show("connect", syscall.Listen(listener, 1), syscall.Connect(client, at), syscall.Connect(client, at))
	server, from, err := syscall.Accept(listener)
	show("accept", from.(*syscall.SockaddrInet4).Addr, err)
	for _, name := range []int{syscall.TCP_NODELAY, syscall.TCP_KEEPINTVL} {
		show("option", both(syscall.GetsockoptInt(server, syscall.IPPROTO_TCP, name)), syscall.SetsockoptInt(server, syscall.IPPROTO_TCP, name, 0))
	}
	peek := func(flags int) string {
		count, _, err := syscall.Recvfrom(server, bytes, syscall.MSG_PEEK|flags)
		return fmt.Sprint(count, err)
	}
	show("empty", peek(syscall.MSG_DONTWAIT))
	go syscall.Write(client, []byte("hello"))
	show("peek", peek(0), syscall.Close(client))
	show("as a connection", string(must(io.ReadAll(must(net.FileConn(os.NewFile(uintptr(server), "")))))))

	var kind int
	control := func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { kind = must(syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_TYPE)) })
	}
	check(must((&net.ListenConfig{Control: control}).ListenPacket(context.Background(), "udp", "127.0.0.1:0")).Close())
	show("control", kind)
	resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, context.Canceled }}
	show("own resolver", errors.Is(second(resolver.LookupHost(context.Background(), "name.invalid.")), context.Canceled))
}

// endless shows that a stream takes time, although nobody waits for long.
func endless() {
	client, server := pair(must(net.Listen("tcp", "127.0.0.1:0")))
	go io.Copy(io.Discard, server)
	check(client.SetWriteDeadline(time.Now().Add(time.Millisecond)))
	var err error
	for sent, bytes := 0, make([]byte, 1<<20); sent < 100 && err == nil; sent++ {
		_, err = client.Write(bytes)
	}
	show("deadline", errors.Is(err, os.ErrDeadlineExceeded), client.Close())
}

// versions shows that the two versions of IP have their own ports. The machine of the test may lack version 6.
func versions() {
	four := must(net.Listen("tcp4", ":0"))
	number := fmt.Sprint(four.Addr().(*net.TCPAddr).Port)
	show("not for 6", second(net.Dial("tcp", "[::1]:"+number)) != nil, cause(second(net.Listen("tcp", ":"+number))))
	six, err := net.Listen("tcp6", ":"+number)
	check(four.Close())
	show("beside", errors.Is(err, syscall.EADDRINUSE), cause(second(net.Dial("tcp", "127.0.0.1:"+number))))
	if err == nil {
		check(six.Close())
	}
}
