package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"os"
)

// serveRedis offers the map of S1 with GET, SET and DEL. With "lacks-del", it only says OK to DEL.
func serveRedis(values map[string]string) {
	listener, err := net.Listen("tcp", ":6379")
	for err == nil {
		var client net.Conn
		if client, err = listener.Accept(); err == nil {
			go talkRedis(client, values)
		}
	}
	log.Fatal(err)
}

func talkRedis(client net.Conn, values map[string]string) {
	defer client.Close()
	for input := bufio.NewReader(client); ; {
		var count, size, command, key, value string
		if _, err := fmt.Fscan(input, &count, &size, &command, &size, &key); err != nil {
			return
		}
		if command == "SET" {
			_, _ = fmt.Fscan(input, &size, &value)
		}
		fmt.Fprint(client, answerRedis(values, command, key, value)+"\r\n")
	}
}

func answerRedis(values map[string]string, command, key, value string) string {
	mutex.Lock()
	defer mutex.Unlock()
	switch {
	case os.Args[1] != "1":
		return "-READONLY ask S1"
	case command == "GET" && values[key] == "":
		return "$-1"
	case command == "GET":
		return "+" + values[key]
	case command == "SET":
		values[key] = value
	case os.Args[2] == "never-deletes":
		return ":1"
	case os.Args[2] != "lacks-del":
		delete(values, key)
		return ":1"
	}
	return "+OK"
}
