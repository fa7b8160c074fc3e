// Plays a script. Each argument is a verb, followed by its text.
package main

import (
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	for _, line := range os.Args[1:] {
		verb, text, _ := strings.Cut(line, " ")
		play(verb, text)
	}
	time.Sleep(time.Hour)
}

func play(verb, text string) {
	switch verb {
	case "say":
		fmt.Println(text)
	case "slog":
		slog.New(slog.NewTextHandler(os.Stderr, nil)).Info(text, "node", 1)
	case "sleep":
		time.Sleep(must(time.ParseDuration(text)))
	case "exit":
		os.Exit(0)
	case "fail":
		os.Exit(1)
	case "chatter":
		go func() {
			for range time.Tick(time.Millisecond) {
				fmt.Println(text)
			}
		}()
	case "operation":
		operation(text)
	case "save":
		file := must(os.OpenFile("/tmp/data", os.O_CREATE|os.O_RDWR, 0o600))
		must(file.WriteString(text))
		fmt.Println("sync:", file.Sync())
	case "sync-all":
		syscall.Sync()
	case "refuse-data":
		if data, _ := os.ReadFile("/tmp/data"); len(data) > 0 {
			panic("cannot load " + string(data))
		}
	case "read":
		os.ReadFile(text)
	case "scribble":
		scribble(text)
	case "refuse-empty":
		if data, err := os.ReadFile(text); err == nil && len(data) == 0 {
			panic("no content")
		}
	case "start-from-data":
		data, _ := os.ReadFile("/tmp/data")
		fmt.Printf("@raft g 1 start term=%d vote=%s index=0 log-term=0\n", len(data), data)
	case "dial-forever":
		dialForever(text)
	case "send":
		send(must(strconv.Atoi(text)))
	case "read-once":
		receive(must(strconv.Atoi(text)), io.Reader.Read)
	case "read-full":
		receive(must(strconv.Atoi(text)), io.ReadFull)
	case "answer-after-peer":
		answerAfterPeer(text)
	case "confirm-after":
		connection := must(net.Dial("tcp", "s1:7000"))
		play("sleep", text)
		must(connection.Write([]byte{1}))
	case "ask":
		ask()
	case "stay-in-hour":
		before := time.Now().Hour()
		time.Sleep(time.Minute)
		if time.Now().Hour() != before {
			log.Fatal("another hour")
		}
	default:
		log.Fatal("unknown verb ", verb)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// operation logs both entries of an operation such as "write 7 ok", with the other names of their fields.
func operation(text string) {
	words := strings.Fields(text)
	for _, kind := range []string{"invoke", words[2]} {
		play("slog", fmt.Sprintf(`{"client":0,"type":%q,"op":%q,"value":%s}`, kind, words[0], words[1]))
	}
}

// scribble saves the name of a new file, but not its content.
func scribble(path string) {
	file := must(os.Create(path))
	must(0, must(os.Open("/tmp")).Sync())
	must(file.WriteString("text"))
}

func dialForever(address string) {
	for {
		net.DialTimeout("tcp", address, time.Second)
	}
}

func send(size int) {
	connection := must(net.Dial("tcp", "s1:7000"))
	for range 200 {
		must(connection.Write(make([]byte, size)))
		must(connection.Read(make([]byte, 1)))
	}
}

func receive(size int, read func(io.Reader, []byte) (int, error)) {
	connection := must(must(net.Listen("tcp", ":7000")).Accept())
	for {
		if must(read(connection, make([]byte, size))) < size {
			log.Fatal("a short frame")
		}
		must(connection.Write([]byte{1}))
	}
}

// answerAfterPeer syncs once, and then answers one read as soon as any message of a peer arrives.
func answerAfterPeer(value string) {
	peers := must(net.Listen("tcp", ":7000"))
	clients := must(net.Listen("tcp", ":7001"))
	peer := must(peers.Accept())
	play("save", value)

	client := must(clients.Accept())
	must(client.Read(make([]byte, 1)))
	must(peer.Read(make([]byte, 1)))
	must(client.Write([]byte(value)))
}

// ask reads a value of one digit from S1, and prints both entries of that operation.
func ask() {
	fmt.Println(`{"process":0,"type":"invoke","f":"read"}`)
	server := must(net.Dial("tcp", "s1:7001"))
	value := make([]byte, 1)
	must(server.Write(value))
	must(server.Read(value))
	fmt.Printf(`{"process":0,"type":"ok","f":"read","value":%s}`+"\n", value)
}
