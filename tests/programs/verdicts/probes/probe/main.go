// Probe has the small programs for the cluster files beside this folder. Its first argument chooses one.
package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

func main() {
	args := os.Args[2:]
	switch os.Args[1] {
	case "http":
		serveHTTP(args[0])
	case "redis":
		serveRedis(args[0])
	case "say":
		say(args[0], args[1:])
	case "names":
		names(args[0])
	case "wal":
		wal()
	case "sleep":
		time.Sleep(time.Duration(number(args[0])) * time.Second)
		return
	}
	time.Sleep(24 * time.Hour)
}

// say prints the lines of this node. Each has the form NODE|TEXT, and they are 100 ms apart. ^ is the escape character.
func say(node string, lines []string) {
	for _, line := range lines {
		time.Sleep(100 * time.Millisecond)
		if who, text, _ := strings.Cut(line, "|"); who == node {
			if reason, ok := strings.CutPrefix(text, "panic "); ok {
				panic(strings.ReplaceAll(reason, "^", "\x1b"))
			}
			fmt.Println(strings.ReplaceAll(text, "^", "\x1b"))
		}
	}
}

func number(text string) int { return must(strconv.Atoi(text)) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
