package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// roles are the programs for a cluster, where the host has the sockets.
var roles = map[string]func(){"datagrams": datagrams, "echo": echo, "fairness": func() { topic, folder = "fairness", "none"; fairness() }, "ping": ping, "spin": spin}

// datagrams shows the UDP of one machine.
func datagrams() {
	topic, folder = "datagrams", "none"
	server := must(net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}))
	at, bytes := server.LocalAddr().(*net.UDPAddr), make([]byte, 4)
	_, err := net.ListenUDP("udp", at)
	show("bind twice", errors.Unwrap(err), server.RemoteAddr(), server.SetReadBuffer(1<<20))
	client := must(net.DialUDP("udp", nil, at))
	for _, text := range []string{"overlong", "", "ok"} {
		must(client.Write([]byte(text)))
		n, from, err := server.ReadFromUDPAddrPort(bytes)
		show("read", string(bytes[:n]), from.String() == client.LocalAddr().String(), err)
		must(server.WriteTo(bytes[:n], client.LocalAddr()))
		n, err = client.Read(bytes)
		show("reply", n, err)
	}
	_, err = server.WriteTo(make([]byte, 70_000), at)
	show("too large", errors.Unwrap(err))
	check(server.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, _, err = server.ReadFrom(bytes)
	show("deadline", errors.Unwrap(err), server.Close())
	must(client.Write(bytes))
	_, err = client.Read(bytes)
	show("closed port", errors.Unwrap(err))
}

// echo returns each datagram until it gets SIGTERM.
func echo() {
	socket, signals := must(net.ListenPacket("udp", ":7")), make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		for bytes := make([]byte, 1); ; {
			_, from, err := socket.ReadFrom(bytes)
			check(err)
			must(socket.WriteTo(bytes, from))
		}
	}()
	fmt.Println(string(must(os.ReadFile("/etc/farewell"))), <-signals)
}

// ping sends 100 datagrams to the echo, and prints what the network did to them.
func ping() {
	time.Sleep(100 * time.Millisecond)
	socket := must(net.Dial("udp", "s1:7"))
	for number := range byte(100) {
		must(socket.Write([]byte{number}))
		time.Sleep(20 * time.Millisecond)
	}
	check(socket.SetReadDeadline(time.Now().Add(time.Second)))
	count, last, isReordered := 0, byte(0), false
	for bytes := make([]byte, 1); ; count++ {
		if _, err := socket.Read(bytes); err != nil {
			break
		}
		last, isReordered = bytes[0], isReordered || bytes[0] < last
	}
	fmt.Println("lost", count < 100, "reordered", isReordered)
}

// spin watches the clock for a second.
func spin() {
	for start := time.Now(); time.Since(start) < time.Second; {
	}
}
