// Client reads and writes the value that three servers keep, and prints the history.
//
// A write goes to a majority. A read asks a majority too, unless -careful=false lets it ask a single server.
package main

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/rpc"
	"sync"
	"time"
)

const (
	servers  = 3
	majority = 2
	patience = 300 * time.Millisecond
)

var errTimeout = errors.New("too few servers answered")

// Versioned is a value with the number of its version.
type Versioned struct {
	Version int
	Value   int
}

// call asks one server.
func call(server int, method string, argument, answer any) error {
	connection, err := net.DialTimeout("tcp", fmt.Sprintf("10.0.0.%d:7000", server), patience)
	if err != nil {
		return err
	}
	defer connection.Close()
	if err := connection.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	client := rpc.NewClient(connection)
	defer client.Close()
	return client.Call(method, argument, answer)
}

// ask asks all servers, and returns the newest of the first answers.
func ask(wanted int, method string, argument any) (Versioned, error) {
	answers := make(chan *Versioned, servers)
	for server := 1; server <= servers; server++ {
		go func() {
			answer := new(Versioned)
			if call(server, method, argument, answer) != nil {
				answer = nil
			}
			answers <- answer
		}()
	}
	newest := Versioned{}
	for range servers {
		answer := <-answers
		if answer == nil {
			continue
		}
		if answer.Version > newest.Version {
			newest = *answer
		}
		if wanted--; wanted == 0 {
			return newest, nil
		}
	}
	return newest, errTimeout
}

func write(process, value int) error {
	newest, err := ask(majority, "Register.Load", struct{}{})
	if err != nil {
		return err
	}
	// The last digits of a version are its writer, so no two writers use the same one.
	version := (newest.Version/1000+1)*1000 + process%1000
	_, err = ask(majority, "Register.Store", Versioned{version, value})
	return err
}

func read(isCareful bool) (int, error) {
	if !isCareful {
		answer := Versioned{}
		err := call(1+rand.IntN(servers), "Register.Load", struct{}{}, &answer)
		return answer.Value, err
	}
	newest, err := ask(majority, "Register.Load", struct{}{})
	if err == nil {
		// A later read must not find an older value, so a majority learns this one.
		_, err = ask(majority, "Register.Store", newest)
	}
	return newest.Value, err
}

func main() {
	isCareful := flag.Bool("careful", true, "ask a majority for each read")
	duration := flag.Duration("for", 10*time.Second, "how long to read and write")
	flag.Parse()
	start := time.Now()
	var group sync.WaitGroup
	for worker := range 3 {
		group.Go(func() {
			process := worker
			for number := 1; time.Since(start) < *duration; number++ {
				entry := func(kind, f string, value int) {
					fmt.Printf(`{"process": %d, "type": %q, "f": %q, "value": %d}`+"\n", process, kind, f, value)
				}
				if rand.IntN(2) == 0 {
					value := worker*1000 + number
					entry("invoke", "write", value)
					if write(process, value) == nil {
						entry("ok", "write", value)
					} else {
						// The write may have happened. Its process ends, and another one goes on.
						entry("info", "write", value)
						process += 3
					}
				} else {
					fmt.Printf(`{"process": %d, "type": "invoke", "f": "read"}`+"\n", process)
					if value, err := read(*isCareful); err == nil {
						entry("ok", "read", value)
					} else {
						entry("fail", "read", 0)
					}
				}
				time.Sleep(time.Duration(rand.IntN(300)) * time.Millisecond)
			}
		})
	}
	group.Wait()
}
