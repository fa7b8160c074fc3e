// A server with several stores. Each maps 2 GiB of a sparse file, as badger does. The argument chooses what the server does with them.
package main

import (
	"fmt"
	"log"
	"os"
	"syscall"
	"time"
)

const (
	mappedSize = 1<<31 - 2
	// farOffset is beyond the 32 MiB that each of several mappings can use.
	farOffset = 40 << 20
)

type store struct {
	file   *os.File
	memory []byte
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func openStore() store {
	return openStoreOfSize(mappedSize)
}

// openShortStore maps as much, but its file ends before the next mapping begins.
func openShortStore() store {
	return openStoreOfSize(1 << 20)
}

func openStoreOfSize(size int64) store {
	file := must(os.CreateTemp("", ""))
	check(file.Truncate(size))
	return store{file, must(syscall.Mmap(int(file.Fd()), 0, mappedSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))}
}

func openStores(count int) []store {
	stores := make([]store, count)
	for index := range stores {
		stores[index] = openStore()
	}
	return stores
}

// expect ends the program unless both the mapping and the file have this byte.
func (s store) expect(offset int, wanted byte) {
	inFile := make([]byte, 1)
	must(s.file.ReadAt(inFile, int64(offset)))
	if inFile[0] != wanted || s.memory[offset] != wanted {
		log.Fatalf("at %d, the file has %d and the mapping %d, not %d", offset, inFile[0], s.memory[offset], wanted)
	}
}

// useStarts checks that each store keeps its own bytes, whether they come through the mapping or through the file.
func useStarts(stores []store) {
	const lastOffset = 32<<20 - 1
	for index, s := range stores {
		s.memory[0] = byte(10 + index)
		must(s.file.WriteAt([]byte{byte(20 + index)}, lastOffset))
	}
	for index, s := range stores {
		s.expect(0, byte(10+index))
		s.expect(lastOffset, byte(20+index))
	}
}

// reopen checks that a closed store leaves nothing behind, and that a store has its whole mapping if it is alone again.
func reopen() {
	stores := openStores(7)
	useStarts(stores)

	check(syscall.Munmap(stores[0].memory))
	stores[0] = openStore()
	stores[0].expect(0, 0)
	stores[1].expect(0, 11)

	for _, s := range stores {
		check(syscall.Munmap(s.memory))
	}
	single := openStore()
	single.memory[farOffset] = 1
	single.expect(farOffset, 1)
}

func main() {
	switch os.Args[1] {
	case "fits":
		reopen()
	case "stores-far":
		openStores(2)[1].memory[farOffset] = 1
	case "writes-far":
		must(openStores(2)[0].file.WriteAt([]byte{1}, farOffset))
	case "has-grown":
		openStore().memory[farOffset] = 1
		openStore()
	case "outgrows-a-huge-mapping":
		file := must(os.CreateTemp("", ""))
		must(syscall.Mmap(int(file.Fd()), 0, 10<<30, syscall.PROT_READ, syscall.MAP_SHARED))
		check(file.Truncate(300 << 20))
	case "jumps":
		// This offset of the first mapping is the start of the second.
		stores := openStores(2)
		stores[0].memory[72<<20] = 1
		stores[1].expect(0, 0)
	case "fails-alone":
		openStore().expect(0, 1)
	case "fails-with-short-files":
		openShortStore()
		openShortStore().expect(0, 1)
	case "too-many":
		openStores(8)
	}
	fmt.Println("done")

	// The host writes mappings back only while the program makes calls.
	for {
		time.Sleep(300 * time.Millisecond)
	}
}
