// Each machine sends a line to every machine, and saves the lines that it receives.
package main

import (
	"io"
	"net"
	"os"
	"time"
)

func main() {
	listener, err := net.Listen("tcp", ":7000")
	if err != nil {
		panic(err)
	}
	go send()
	file, err := os.OpenFile("/tmp/lines", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	for {
		connection, err := listener.Accept()
		if err != nil {
			panic(err)
		}
		size, _ := io.Copy(file, connection)
		connection.Close()
		println("saved", size, "bytes:", file.Sync() == nil)
	}
}

func send() {
	for range time.Tick(300 * time.Millisecond) {
		for _, peer := range []string{"s1:7000", "s2:7000"} {
			if connection, err := net.DialTimeout("tcp", peer, 200*time.Millisecond); err == nil {
				connection.Write([]byte("hello\n"))
				connection.Close()
			}
		}
	}
}
