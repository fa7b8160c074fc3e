// Failpoints counts in two files. With the argument "trusts", it expects at its start that they agree. With "panics", it panics after a while.
package main

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"time"
)

func save(path string, count int) {
	if err := os.WriteFile(path, fmt.Append(nil, count), 0o600); err != nil {
		log.Fatal(err)
	}
}

func main() {
	// The files are missing at first.
	first, _ := os.ReadFile("/tmp/first")
	second, _ := os.ReadFile("/tmp/second")
	if os.Args[1] == "trusts" && !bytes.Equal(first, second) {
		log.Fatal("the files differ")
	}
	for count := 0; ; count++ {
		save("/tmp/first", count)
		// gofail: var betweenFiles struct{}
		save("/tmp/second", count)
		if os.Args[1] == "panics" && count == 100 {
			panic("it is late")
		}
		time.Sleep(100 * time.Millisecond)
	}
}
