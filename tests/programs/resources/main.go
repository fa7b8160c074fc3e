// A server that mishandles one resource, as its argument says. A comment such as `line: NAME` marks a line for the tests.
package main

import (
	"errors"
	"fmt"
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
	case "client":
		time.Sleep(3 * time.Second)
		return
	case "cycle":
		startWorkers(true)
	case "ordered":
		startWorkers(false)
	}
	for range time.Tick(100 * time.Millisecond) {
		kept = append(kept, nil)
	}
}

// countBoot keeps one byte for each start in the journal. It asserts that it has not overwritten the earlier ones.
func countBoot(mode string) {
	var earlierBoots int64
	if info, err := os.Stat(journalPath); err == nil {
		earlierBoots = info.Size()
	}

	journal, err := os.ReadFile(journalPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && mode != "ignores-errors" {
		// Like a real store, it saves something else while it gives up.
		save("/tmp/reason", []byte(err.Error()))
		log.Fatal(err)
	}
	journal = append(journal, 'x')
	save(journalPath, journal)

	const report = `{"antithesis_assert": {"assert_type": "always", "message": "the journal keeps its data", "hit": true, "must_hit": true, "condition": %t}}`
	fmt.Printf(report+"\n", int64(len(journal)) > earlierBoots)
}

func save(path string, data []byte) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	check(err)
	defer file.Close()
	_, err = file.Write(data)
	check(err)
	check(file.Sync())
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
