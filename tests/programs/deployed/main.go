// Deployed does what services do around their real work. Its argument chooses what.
package main

import (
	"fmt"
	"log"
	"os"
	"syscall"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// countBoot returns the number of earlier starts.
func countBoot() int64 {
	file := must(os.OpenFile("/tmp/boots", os.O_CREATE|os.O_APPEND|os.O_WRONLY|os.O_SYNC, 0o600))
	earlier := must(file.Stat()).Size()
	must(file.WriteString("."))
	return earlier
}

// failTwice exits for one reason at first, and for another one ever after. A usage follows each error.
func failTwice() {
	time.Sleep(50 * time.Millisecond)
	if countBoot() == 0 {
		fmt.Println("Error: no seed node answers")
	} else {
		fmt.Println("Error: the index is corrupt")
	}
	fmt.Print("Usage:\n  deployed [flags]\n\nFlags:\n  --data string\n  --port int\n")
	os.Exit(1)
}

// mapStores reserves 1.5 GiB of addresses for each of three small files.
func mapStores() {
	for range 3 {
		file := must(os.CreateTemp("", ""))
		must(syscall.Mmap(int(file.Fd()), 0, 3<<29, syscall.PROT_READ, syscall.MAP_SHARED))
	}
}

func main() {
	switch os.Args[1] {
	case "starts":
		checkMachine()
		return
	case "fails-twice":
		failTwice()
	case "maps":
		mapStores()
	case "fails-before-maps":
		log.Fatal("no store")
	}
	time.Sleep(time.Hour)
}
