// A server that mishandles one resource, as its argument says. A comment such as `line: NAME` marks a line for the tests.
package main

import (
	"errors"
	"io/fs"
	"log"
	"net"
	"os"
	"time"
)

const journalPath = "/tmp/journal"

// kept keeps the leaked values alive.
var kept []any

func main() {
	mode := os.Args[1]
	countBoot(mode)

	switch mode {
	case "leak":
		leak()
	case "cycle":
		startWorkers(true)
	case "ordered":
		startWorkers(false)
	}
	for range time.Tick(100 * time.Millisecond) {
		kept = append(kept, nil)
	}
}

// countBoot keeps one byte for each start in the journal. It panics if it has overwritten the earlier ones.
func countBoot(mode string) {
	var earlierBoots int64
	if info, err := os.Stat(journalPath); err == nil {
		earlierBoots = info.Size()
	}

	journal, err := os.ReadFile(journalPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && mode != "ignores-errors" {
		log.Fatal(err)
	}
	journal = append(journal, 'x')

	file, err := os.OpenFile(journalPath, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	check(err)
	defer file.Close()
	_, err = file.Write(journal)
	check(err)
	check(file.Sync())
	if int64(len(journal)) <= earlierBoots {
		panic("the journal has lost its data")
	}
}

// leak leaves 20 goroutines, 30 descriptors and 8 MiB behind. It also writes 100,000 bytes to a socket.
func leak() {
	for range 20 {
		go time.Sleep(time.Hour) // line: goroutine
	}
	for range 30 {
		file, err := os.Open(journalPath) // line: descriptor
		check(err)
		kept = append(kept, file)
	}
	kept = append(kept, make([]byte, 8<<20))

	listener, err := net.Listen("tcp", "127.0.0.1:7000")
	check(err)
	connection, err := net.Dial("tcp", "127.0.0.1:7000")
	check(err)
	kept = append(kept, listener, connection)
	go connection.Write(make([]byte, 100_000))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
