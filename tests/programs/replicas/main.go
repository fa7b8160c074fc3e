// Replicas keeps a list of numbers in memory, which clients use as a set, a log, a queue or a lock. S1 takes all requests, and the other
// servers copy its changes. The second argument can name a bug. members.go changes the members.
package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	mutex sync.Mutex
	// changes has each number that was added, and each removed one as a negative number.
	changes  []int
	elements = []int{}
)

// strikes tells whether this bug is planted, and hits now.
func strikes(bug string) bool {
	return os.Args[2] == bug && len(changes)%10 == 9
}

func apply(change int) {
	changes = append(changes, change)
	if change > 0 {
		elements = append(elements, change)
	} else {
		elements = slices.DeleteFunc(elements, func(element int) bool { return element == -change })
	}
	fmt.Printf("applied %d %x\n", len(changes), crc32.ChecksumIEEE(fmt.Append(nil, elements)))
}

func serve(pattern string, answer func(number int) any) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if os.Args[1] != "1" && pattern != "GET /state" && pattern != "GET /members" {
			http.Error(w, "ask S1", http.StatusMisdirectedRequest)
			return
		}
		mutex.Lock()
		defer mutex.Unlock()
		number, _ := strconv.Atoi(r.PathValue("number"))
		_ = json.NewEncoder(w).Encode(answer(number))
	})
}

// serveUnsized answers with some filler and the server's number, without a length. With "reset", the number never arrives.
func serveUnsized(w http.ResponseWriter, r *http.Request) {
	connection, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()

	size, _ := strconv.Atoi(r.PathValue("size"))
	fmt.Fprint(connection, "HTTP/1.0 200 OK\r\n\r\n", strings.Repeat("a", size))
	if r.PathValue("end") == "reset" {
		time.Sleep(20 * time.Millisecond)
		_ = connection.(*net.TCPConn).SetLinger(0)
		return
	}
	fmt.Fprint(connection, os.Args[1])
}

func follow() {
	for ; !strikes("stops"); time.Sleep(200 * time.Millisecond) {
		var news []int
		if isMember() {
			send("GET", fmt.Sprint("http://s1/changes/", len(changes)), &news)
		}
		mutex.Lock()
		for _, change := range news {
			if strikes("differs") {
				change++
			}
			if !strikes("stops") {
				apply(change)
			}
		}
		mutex.Unlock()
	}
}

func main() {
	if os.Args[1] == "control" {
		control()
		return
	}
	if os.Args[2] == "ignores-sigterm" {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	}
	if os.Args[2] == "ballast" && os.Args[1] == "2" {
		go useBallast()
	}
	switch os.Args[2] {
	case "index-first":
		go saveInOrder("index", "data")
	case "data-first":
		go saveInOrder("data", "index")
	}
	go serveRegisters()
	serveMembers()
	join()
	http.HandleFunc("GET /unsized/{end}/{size}", serveUnsized)
	serve("GET /state", func(int) any { return elements })
	serve("GET /all", func(int) any { return map[string]any{"count": len(elements), "all": elements} })
	serve("GET /changes/{number}", func(from int) any { return changes[from:] })
	serve("POST /ping/{number}", func(int) any { return "pong" })
	serve("POST /add/{number}", func(number int) any {
		isLost, isSwapped := strikes("loses"), strikes("reorders")
		if apply(number); isLost {
			apply(-number)
		} else if isSwapped {
			slices.Reverse(elements)
		}
		return true
	})
	serve("POST /take", func(int) any {
		if len(elements) == 0 {
			return nil
		}
		first := elements[0]
		if !strikes("repeats") {
			apply(-first)
		}
		return first
	})
	serve("POST /acquire/{number}", func(owner int) any {
		isFree := len(elements) == 0 || strikes("shares")
		if isFree {
			apply(owner)
		}
		return isFree
	})
	serve("POST /release/{number}", func(owner int) any {
		holds := slices.Contains(elements, owner)
		if holds {
			apply(-owner)
		}
		return holds
	})
	go func() {
		if os.Args[2] == "keeps-address" {
			greet()
		}
		if os.Args[1] != "1" && (os.Args[1] != "4" || os.Args[2] != "never-joins") {
			follow()
		}
	}()
	log.Fatal(http.ListenAndServe(":80", nil))
}
