package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// port hides the port in a text.
func port(value any, address net.Addr) string {
	_, number, _ := net.SplitHostPort(address.String())
	return strings.ReplaceAll(strings.TrimSpace(fmt.Sprint(value)), number, "PORT")
}

// pair returns both ends of a new connection.
func pair(listener net.Listener) (client, server net.Conn) {
	client = must(net.Dial("tcp", listener.Addr().String()))
	return client, must(listener.Accept())
}

// network shows connections within the program.
func network() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	show("listen", err)
	if err != nil {
		return
	}
	at := listener.Addr()
	show("address", port(at, at), at.Network())
	_, err = net.Listen("tcp", at.String())
	show("twice", port(err, at), errors.Is(err, syscall.EADDRINUSE))
	refuse := func(network, address string, _ syscall.RawConn) error { return errors.New(network + " " + address) }
	_, err = (&net.Dialer{Control: refuse}).Dial("tcp", at.String())
	show("control", port(err, at))
	accepted := make(chan net.Conn, 1)
	go func() {
		conn, err := listener.Accept()
		check(err)
		accepted <- conn
	}()
	conn := must(net.Dial("tcp", at.String()))
	peer := <-accepted
	show("addresses", port(conn.RemoteAddr(), at), conn.LocalAddr().String() == peer.RemoteAddr().String())
	must(conn.Write([]byte("hello")))
	bytes := make([]byte, 9)
	n, err := peer.Read(bytes)
	show("read", string(bytes[:n]), err)
	check(peer.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, err = peer.Read(bytes)
	failure, _ := err.(net.Error)
	show("too late", errors.Is(err, os.ErrDeadlineExceeded), failure != nil && failure.Timeout())
	check(peer.SetReadDeadline(time.Time{}))
	show("half close", conn.(*net.TCPConn).CloseWrite())
	_, err = peer.Read(bytes)
	show("end", err == io.EOF)
	show("close", peer.Close(), errors.Is(peer.Close(), net.ErrClosed))
	_, err = conn.Read(bytes)
	show("end", err == io.EOF)
	_, err = conn.Write(bytes)
	show("write after half close", errors.Is(err, syscall.EPIPE))
	client, server := pair(listener)
	check(server.Close())
	time.Sleep(time.Millisecond)
	_, err = client.Write(bytes)
	show("first write to nobody", err)
	time.Sleep(time.Millisecond)
	_, err = client.Write(bytes)
	show("second write to nobody", errors.Is(err, syscall.EPIPE))
	show("close", client.Close())
	_, err = client.Write(bytes)
	show("write after close", errors.Is(err, net.ErrClosed))
	_, err = client.Read(bytes)
	show("read after close", errors.Is(err, net.ErrClosed))
	show("close", conn.Close(), listener.Close())
	_, err = listener.Accept()
	show("closed", errors.Is(err, net.ErrClosed))
	_, err = net.Dial("tcp", at.String())
	show("refused", port(err, at), errors.Is(err, syscall.ECONNREFUSED))
	_, err = net.Dial("tcp", "127.0.0.1:http-what")
	show("port", err != nil)
	for _, name := range []string{":0", "0.0.0.0:0", "[::]:0"} {
		listener := must(net.Listen("tcp", name))
		_, number, _ := net.SplitHostPort(listener.Addr().String())
		for _, host := range []string{"127.0.0.1", "localhost", ""} {
			conn, err := net.Dial("tcp", net.JoinHostPort(host, number))
			show("any address", name, host, err)
			if err == nil {
				conn.Close()
			}
		}
		listener.Close()
	}
	hosts, err := net.LookupHost("localhost")
	show("localhost", len(hosts) > 0 && (hosts[0] == "127.0.0.1" || hosts[0] == "::1"), err)
	addresses, err := net.InterfaceAddrs()
	show("interfaces", len(addresses) > 0 && addresses[0].String() == "127.0.0.1/8", err)
	loopback, err := net.InterfaceByName("lo")
	show("loopback", loopback != nil && loopback.Flags&net.FlagLoopback != 0, err)
	_, err = net.Listen("unix", "socket")
	show("unix", err)
	_, err = net.Dial("unix", "nowhere")
	show("unix", err)
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	show("udp", err)
	must(packets.WriteTo([]byte("self"), packets.LocalAddr()))
	n, from, err := packets.ReadFrom(bytes)
	show("udp", string(bytes[:n]), from.String() == packets.LocalAddr().String(), err)
}

// options shows that a program can set the options of its connections.
func options() {
	listener := must(net.Listen("tcp", "localhost:0")).(*net.TCPListener)
	go listener.Accept()
	conn := must(net.Dial("tcp", listener.Addr().String())).(*net.TCPConn)
	show("keep alive", conn.SetKeepAlive(true), conn.SetKeepAlivePeriod(time.Minute))
	show("keep alive", conn.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 3}))
	show("no delay", conn.SetNoDelay(false), conn.SetNoDelay(true))
	show("buffers", conn.SetReadBuffer(4096), conn.SetWriteBuffer(4096))
	show("linger", conn.SetLinger(0))
	raw, err := conn.SyscallConn()
	show("raw", raw != nil, err)
	_, err = conn.File()
	show("copy the descriptor of a connection", err == nil)
	show("close", conn.Close(), conn.SetNoDelay(true) != nil)
}
