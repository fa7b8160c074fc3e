// Package daemons is a tester that runs each server as a process, ../main/raftd.
// This file holds the connection between the tester and one daemon.
package daemons

import (
	"encoding/gob"
	"net"
	"sync"
)

// An Op is the kind of a request.
type Op int

const (
	// The daemon sends these requests.
	Restore Op = iota // Returns the saved State and Snapshot.
	Forward           // Passes Method and Data from the end End through the Network.
	Applied           // Reports the Command at Index.

	// The tester sends these requests.
	Dispatch // Runs the handler for Method and Data.
	Start    // Submits Command. OK means that the server leads.
	Fetch    // Returns the saved State and Snapshot.
)

// A Message is a request or a reply. Each Op uses only some of the fields.
type Message struct {
	ID      int
	IsReply bool
	Op      Op
	OK      bool

	End, Method     string
	Data            []byte
	Index, Command  int
	State, Snapshot []byte
}

// A Link carries concurrent requests in both directions.
type Link struct {
	conn   net.Conn
	closed chan struct{}

	writing sync.Mutex
	encoder *gob.Encoder

	mu      sync.Mutex
	lastID  int
	waiting map[int]chan Message
}

// NewLink wraps a connection. Requests get their replies only while Serve runs.
func NewLink(conn net.Conn) *Link {
	return &Link{conn: conn, closed: make(chan struct{}), encoder: gob.NewEncoder(conn), waiting: map[int]chan Message{}}
}

// Request returns the reply, or a Message without OK if the connection closes.
func (l *Link) Request(request Message) Message {
	replies := make(chan Message, 1)
	l.mu.Lock()
	l.lastID++
	request.ID = l.lastID
	l.waiting[request.ID] = replies
	l.mu.Unlock()
	l.write(request)
	select {
	case reply := <-replies:
		return reply
	case <-l.closed:
		return Message{}
	}
}

// Serve handles each request in its own goroutine, until the connection closes.
func (l *Link) Serve(handle func(Message) Message) {
	defer close(l.closed)
	defer l.conn.Close()
	decoder := gob.NewDecoder(l.conn)
	for {
		var message Message
		if decoder.Decode(&message) != nil {
			return
		}
		if message.IsReply {
			l.mu.Lock()
			l.waiting[message.ID] <- message
			delete(l.waiting, message.ID)
			l.mu.Unlock()
			continue
		}
		go func() {
			reply := handle(message)
			reply.ID, reply.IsReply = message.ID, true
			l.write(reply)
		}()
	}
}

// write closes the connection after an error, which ends Serve.
func (l *Link) write(message Message) {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.encoder.Encode(message) != nil {
		l.conn.Close()
	}
}
