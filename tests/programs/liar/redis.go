package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"strings"
)

var redisReplies = map[string]string{
	"done":     "+OK",
	"missing":  "$-1",
	"mismatch": ":0",
	"rejected": "-READONLY ask another server",
	"unknown":  "-CLUSTERDOWN try again",
}

func serveRedis() {
	listener, err := net.Listen("tcp", ":6379")
	for err == nil {
		var client net.Conn
		if client, err = listener.Accept(); err == nil {
			go talkRedis(client)
		}
	}
	log.Fatal(err)
}

// talkRedis answers commands of the form OPERATION KEY [VALUE [OLD]].
func talkRedis(client net.Conn) {
	defer func() { _ = client.Close() }()

	for input := bufio.NewReader(client); ; {
		var header, size string
		var count int
		if _, err := fmt.Fscan(input, &header); err != nil {
			return
		}
		_, _ = fmt.Sscanf(header, "*%d", &count)

		var r request
		for _, word := range []*string{&r.operation, &r.key, &r.value, &r.old}[:count] {
			_, _ = fmt.Fscan(input, &size, word)
		}

		result := answer(r)
		text := redisReplies[result.kind]
		if result.kind == "value" {
			text = "+" + strings.Join(result.values, " ")
		}
		_, _ = fmt.Fprint(client, text+"\r\n")
	}
}
