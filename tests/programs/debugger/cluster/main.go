// Two servers that send each other numbers, for the debugger. A comment such as `stop: NAME` marks a line for the questions.
package main

import (
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"
)

type counter struct {
	total int
	last  byte
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// spin never waits. raftbox pauses it after a number of instructions, so its events depend on the fuel.
func spin() {
	block := make([]byte, 256)
	rounds := 0
	for start := time.Now(); time.Since(start) < 60*time.Millisecond; rounds++ {
		sum := sha256.Sum256(block) // stop: spin
		copy(block, sum[:])
	}
	fmt.Println("rounds", rounds)
}

func send(socket net.PacketConn, peer string) {
	address := must(net.ResolveUDPAddr("udp", peer))
	for number := byte(1); ; number++ {
		time.Sleep(50 * time.Millisecond)
		socket.WriteTo([]byte{number}, address) // stop: send
	}
}

func (state *counter) add(number byte, limit int) {
	state.last = number
	state.total += int(number)        // stop: add
	fmt.Println("total", state.total) // stop: report
	if state.total > limit {
		panic("too much") // stop: panic
	}
}

func main() {
	peer := map[string]string{"1": "s2:7000", "2": "s1:7000"}[os.Args[1]]
	limit := must(strconv.Atoi(os.Args[2]))
	socket := must(net.ListenPacket("udp", ":7000"))
	go send(socket, peer)
	if os.Args[3] == "true" {
		go spin()
	}

	state := new(counter)
	packet := make([]byte, 1)
	for {
		if size, _, _ := socket.ReadFrom(packet); size > 0 {
			state.add(packet[0], limit)
		}
	}
}
