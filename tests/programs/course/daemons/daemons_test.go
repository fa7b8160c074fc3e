// This file holds the tester and its one test. Build the daemon first:
//
//	(cd ../main && go build -o raftd raftd.go)

package daemons

import (
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"example.com/course/labrpc"
)

const (
	size      = 3
	patience  = 10 * time.Second
	testLimit = 120 * time.Second
)

// A daemon is one start of a server. It is also that server's proxy in the Network.
type daemon struct {
	process  *exec.Cmd
	link     *Link
	endnames []string
	applied  []int // The cluster's mu guards it.
}

func (d *daemon) Dispatch(method string, request []byte) ([]byte, bool) {
	reply := d.link.Request(Message{Op: Dispatch, Method: method, Data: request})
	return reply.Data, reply.OK
}

type cluster struct {
	t       *testing.T
	net     *labrpc.Network
	daemons [size]*daemon // nil after a crash.
	saved   [size]Message // The replies to Fetch.
	starts  int

	mu     sync.Mutex
	agreed []int // The first command that any server applied at each index.
}

func TestLeaderRestart(t *testing.T) {
	c := &cluster{t: t, net: labrpc.MakeNetwork()}
	watchdog := time.AfterFunc(testLimit, func() { log.Fatalf("%s took longer than %v", t.Name(), testLimit) })
	t.Cleanup(func() {
		watchdog.Stop()
		c.net.Cleanup()
		for id := range size {
			c.kill(id)
		}
	})
	for id := range size {
		c.start(id)
	}
	leader := c.agree(1)
	c.crash(leader)
	c.agree(2)
	c.start(leader)
	c.agree(3)
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) start(id int) {
	c.starts++
	d := &daemon{}
	for peer := range size {
		name := fmt.Sprintf("end-%d-%d", c.starts, peer)
		d.endnames = append(d.endnames, name)
		c.net.MakeEnd(name)
		c.net.Connect(name, peer)
	}
	socket := fmt.Sprintf("/tmp/course-%d-%d.sock", os.Getpid(), c.starts)
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
	c.check(err)
	defer listener.Close()
	c.check(listener.SetDeadline(time.Now().Add(patience)))
	d.process = exec.Command("../main/raftd", append([]string{socket, strconv.Itoa(id)}, d.endnames...)...)
	d.process.Stdout, d.process.Stderr = os.Stdout, os.Stderr
	if err := d.process.Start(); err != nil {
		c.t.Fatalf("cannot start the daemon; build it in ../main with `go build -o raftd raftd.go`: %v", err)
	}
	c.daemons[id] = d
	conn, err := listener.Accept()
	c.check(err)
	d.link = NewLink(conn)
	saved := c.saved[id]
	go d.link.Serve(func(request Message) Message {
		switch request.Op {
		case Restore:
			return Message{OK: true, State: saved.State, Snapshot: saved.Snapshot}
		case Forward:
			data, ok := c.net.Deliver(request.End, request.Method, request.Data)
			return Message{OK: ok, Data: data}
		case Applied:
			c.apply(id, d, request.Index, request.Command)
		}
		return Message{}
	})
	c.net.AddServer(id, d)
	c.enableEnds(id, true)
}

// enableEnds enables or disables the ends between a server and all running servers.
func (c *cluster) enableEnds(id int, enabled bool) {
	for peer, other := range c.daemons {
		if other != nil {
			c.net.Enable(c.daemons[id].endnames[peer], enabled)
			c.net.Enable(other.endnames[id], enabled)
		}
	}
}

func (c *cluster) crash(id int) {
	c.enableEnds(id, false)
	c.net.DeleteServer(id)
	c.saved[id] = c.daemons[id].link.Request(Message{Op: Fetch})
	if !c.saved[id].OK {
		c.t.Fatalf("cannot fetch the state of server %d", id)
	}
	c.kill(id)
}

func (c *cluster) kill(id int) {
	if d := c.daemons[id]; d != nil {
		// Both errors are expected: the process may have ended, and Wait reports the signal.
		_ = d.process.Process.Kill()
		_ = d.process.Wait()
		c.daemons[id] = nil
	}
}

func (c *cluster) apply(id int, d *daemon, index, command int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if index != len(d.applied)+1 {
		log.Fatalf("apply error: server %d applied index %d out of order, expected %d", id, index, len(d.applied)+1)
	}
	if index > len(c.agreed) {
		c.agreed = append(c.agreed, command)
	}
	if other := c.agreed[index-1]; command != other {
		log.Fatalf("apply error: server %d applied %d at index %d, but %d was applied there before", id, command, index, other)
	}
	d.applied = append(d.applied, command)
}

// agree waits until every running server has applied the command.
// It returns the last server that accepted the command as leader.
func (c *cluster) agree(command int) (leader int) {
	c.t.Helper()
	var retry time.Time
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if c.appliedByRunning(command) {
			return leader
		}
		for id, d := range c.daemons {
			if d != nil && time.Now().After(retry) && d.link.Request(Message{Op: Start, Command: command}).OK {
				leader, retry = id, time.Now().Add(2*time.Second)
			}
		}
	}
	c.t.Fatalf("failed to reach agreement on command %d", command)
	return -1
}

func (c *cluster) appliedByRunning(command int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range c.daemons {
		if d != nil && !slices.Contains(d.applied, command) {
			return false
		}
	}
	return true
}
