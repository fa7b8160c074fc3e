// Tests that fail on purpose, for the debugger. A comment such as `stop: NAME` marks a line for the questions.
package values

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type Role uint8

const (
	Follower Role = iota
	Leader
)

type Entry struct {
	Term uint64
	Data string
}

type Header struct{ ID int }

type Node struct {
	Header
	role    Role
	log     []Entry
	next    map[string]int
	peer    *Node
	commits atomic.Int64
}

type Pair[T any] struct{ First, Second T }

type NotLeader struct{ Hint int }

func (err NotLeader) Error() string { return fmt.Sprint("ask ", err.Hint) }

var epoch = 77

func keep(...any) {}

func TestValues(t *testing.T) {
	small := int8(-5)
	large := uint64(1<<64 - 1)
	ratio := 2.5
	flag := true
	text := "h\u00e9 \"x\""
	array := [3]int{4, 5, 6}
	slice := []string{"a", "b"}
	var noSlice []int
	entry := Entry{Term: 9, Data: "put"}
	node := &Node{Header: Header{3}, role: Leader, log: []Entry{{1, "x"}, {2, "y"}}, next: map[string]int{"s1": 11, "s2": 12}}
	node.commits.Store(41)
	grown := map[int]int{}
	for key := range 2000 {
		grown[key] = key * 3
	}
	var noMap map[int]int
	var boxed any = entry
	var number any = 42
	var pointer any = &entry
	plain := errors.New("lost")
	wrapped := fmt.Errorf("save: %w", NotLeader{2})
	var noError error
	pair := Pair[int16]{7, 8}
	bytes := []byte("raw")
	timeout := 1500 * time.Millisecond
	queue := make(chan int, 4)
	queue <- 1
	callback := keep

	keep(small, large, ratio, flag, text, array, slice, noSlice, entry, node, grown, noMap, boxed) // stop: values
	keep(number, pointer, plain, wrapped, noError, pair, bytes, timeout, queue, callback, epoch)
	t.Fatal("look here")
}

func (node *Node) advance(peer string, count int) {
	node.next[peer] += count // stop: advance
}

func (node *Node) promote() {
	node.role = choose() // stop: promote
}

//go:noinline
func choose() Role {
	return Leader
}

// deepen makes the stack grow, which moves it.
func deepen(entry *Entry, depth int) {
	if depth > 0 {
		deepen(entry, depth-1)
		return
	}
	entry.Term = 8 // stop: deep
}

func sum(first, second int) int { return first + second }

func TestChanges(t *testing.T) {
	node := &Node{next: map[string]int{"s1": 1}} // stop: create
	var done sync.WaitGroup
	done.Add(1)
	go func() {
		defer done.Done()
		node.advance("s1", 2)
		for index := range 100 {
			node.advance(fmt.Sprint("other", index), 1)
		}
		node.advance("s1", 4)
		node.promote()
	}()
	done.Wait()

	go func() {
		<-make(chan int) // stop: blocked
	}()
	time.Sleep(time.Second)

	total := sum( // stop: declare
		1,
		sum(2, 3), // stop: unset
	)
	total *= 2 // stop: double

	onStack := Entry{Term: 7}
	deepen(&onStack, 500)
	inspect(&onStack)
	t.Fatal(total, node.role) // stop: end
}

//go:noinline
func inspect(entry *Entry) {
	keep(entry.Term) // stop: inspect
}

// TestMaps keeps the odd numbers. Its names have up to 70 bytes.
func TestMaps(t *testing.T) {
	numbers, small, names, boxed := map[int]int{}, map[int16]int{}, map[string]int{}, map[any]int{}
	nameOf := func(number int) string { return fmt.Sprintf("%*d", number%70, number) }
	for number := range 3000 {
		numbers[number], small[int16(-number)], names[nameOf(number)] = number, number, number // stop: insert
		boxed[number%40] = number % 40
	}
	for number := 0; number < 3000; number += 2 {
		delete(numbers, number) // stop: delete
		delete(small, int16(-number))
		delete(names, nameOf(number))
	}
	for number := range 3000 {
		name := nameOf(number)
		keep(name, numbers, small, names, boxed) // stop: lookup
	}

	huge := map[int]int{}
	for number := range 110_000 {
		huge[number] = number // stop: huge
	}
	t.Fatal(len(huge), len(numbers))
}
