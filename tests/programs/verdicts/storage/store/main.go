// A small store that speaks GET and SET of Redis. Without a switch it is correct.
// Each value of -bug is a mistake that a real store has made. The cluster files beside this folder choose one.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"net"
	"strconv"
	"strings"
	"sync"
)

var (
	bug    = flag.String("bug", "", "the mistake to make")
	layout = flag.String("layout", "log", "log, or file: all values in one file that is replaced")
	audits = flag.Bool("audit", false, "also write and sync an unrelated file after each write")
	pad    = flag.Int("pad", 0, "make each record of the log this much longer")
	role   = flag.String("role", "alone", "alone, primary or replica")

	lock   sync.Mutex
	values = map[string]string{}
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	if *role == "replica" {
		follow()
	}
	save := openDisk()
	if *role == "primary" {
		save = replicated(save)
	}
	listener, err := net.Listen("tcp", ":6379")
	must(err)
	for {
		conn, err := listener.Accept()
		must(err)
		go serve(conn, save)
	}
}

func serve(conn net.Conn, save func(key, value string) error) {
	defer conn.Close()
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		count, _ := strconv.Atoi(strings.TrimPrefix(lines.Text(), "*"))
		var words []string
		for len(words) < count && lines.Scan() && lines.Scan() {
			words = append(words, lines.Text())
		}
		if count < 2 || len(words) < count {
			return
		}
		fmt.Fprint(conn, answer(words, save)+"\r\n")
	}
}

func answer(words []string, save func(key, value string) error) string {
	lock.Lock()
	defer lock.Unlock()
	if len(words) == 3 {
		if err := save(words[1], words[2]); err != nil {
			return "-ERR " + err.Error()
		}
		values[words[1]] = words[2]
		return "+OK"
	}
	if value, ok := values[words[1]]; ok {
		return fmt.Sprintf("$%d\r\n%s", len(value), value)
	}
	return "$-1"
}
