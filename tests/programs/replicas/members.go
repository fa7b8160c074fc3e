package main

import (
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"
)

var (
	// members has the role of each server, by its number. S1 changes it, and the others copy it.
	members  = map[int]string{1: "voter", 2: "voter", 3: "voter"}
	removals int
	client   = http.Client{Timeout: 300 * time.Millisecond}
)

// send tells whether a request succeeds.
func send(method, url string, reply any) bool {
	request, _ := http.NewRequest(method, url, nil)
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK && json.NewDecoder(response.Body).Decode(reply) == nil
}

func serveMembers() {
	serve("GET /members", func(int) any { return members })
	http.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "election_timeout 1000, voter 1, voter 2, voter 3, non-voter 4")
	})
	for _, role := range []string{"voter", "learner"} {
		serve("PUT /"+role+"/{number}", func(number int) any {
			members[number] = role
			return true
		})
	}
	serve("PUT /voters/{all}", func(int) any { return true })
	serve("DELETE /member/{number}", func(number int) any {
		if removals++; removals > 1 && os.Args[2] == "refuses" {
			panic(http.ErrAbortHandler)
		}
		delete(members, number)
		if removals > 1 && (os.Args[2] == "is-slow" || os.Args[2] == "tells-nobody") {
			time.Sleep(150 * time.Millisecond)
		}
		return true
	})
	http.HandleFunc("PUT /twice/{number}", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "it is a member already", http.StatusConflict)
	})
	http.HandleFunc("GET /reach/{name}", func(w http.ResponseWriter, r *http.Request) {
		addresses, _ := net.LookupHost(r.PathValue("name"))
		fmt.Fprint(w, addresses, " ", send("GET", "http://"+r.PathValue("name")+"/state", new(any)))
	})
}

// isMember copies the members of S1, and tells whether this server is among them.
func isMember() bool {
	own, _ := strconv.Atoi(os.Args[1])
	if tenths := time.Now().UnixMilli() % 60_000 / 100; os.Args[2] == "flaps" && own == 2 && tenths >= 15 && tenths < 23 {
		log.Fatal("not yet")
	}
	var news map[int]string
	if !send("GET", "http://s1/members", &news) {
		return false
	}
	mutex.Lock()
	defer mutex.Unlock()
	isRemoved := members[own] != "" && news[own] == ""
	switch {
	case isRemoved && os.Args[2] == "panics":
		panic("removed")
	case isRemoved && os.Args[2] == "exits":
		log.Fatal("removed")
	case len(news) < len(members) && os.Args[2] == "quits":
		os.Exit(0)
	case isRemoved:
		fmt.Println("no longer a member")
	case os.Args[2] == "forgets", os.Args[2] == "tells-nobody" && news[2] == "":
		maps.Copy(news, members)
	}
	members = news
	return news[own] != ""
}

// greet lets S2 wait for a connection from S1, which makes only one.
func greet() {
	switch os.Args[1] {
	case "1":
		time.Sleep(100 * time.Millisecond)
		if connection, err := net.Dial("tcp", "s2:81"); err == nil {
			defer connection.Close()
			time.Sleep(time.Hour)
		}
	case "2":
		if listener, err := net.Listen("tcp", ":81"); err == nil {
			_, _ = listener.Accept()
		}
	}
}

// control is the command of an operator: a method, and a URL.
func control() {
	if !send(os.Args[2], os.Args[3], new(any)) {
		log.Fatal("the request has failed")
	}
}

// join asks S1 to add this server, if its last argument says so.
func join() {
	fmt.Println("my arguments are", os.Args[1:])
	if os.Args[len(os.Args)-1] == "-join" {
		for !send("PUT", "http://s1/voter/"+os.Args[1], new(any)) {
			time.Sleep(100 * time.Millisecond)
		}
		fmt.Println("joined")
	}
}
