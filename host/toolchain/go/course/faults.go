//go:build go1.21

// Runs a course's Raft on raftbox's own network, with the steps that host/course/src/faults.rs has drawn. An overlay adds this file to
// the package labrpc.

package labrpc

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// raftboxLatency is the time of a message without faults, and raftboxTimeout that after which a call without a reply returns.
	raftboxLatency = time.Millisecond
	raftboxTimeout = 150 * time.Millisecond
	// raftboxPatience is the time in which the healed cluster must agree, as in the course's tester.
	raftboxPatience = 10 * time.Second
)

// raftboxStep is a fault or a write. Its server is a number, -1 for the leader, or -2 for all.
type raftboxStep struct {
	kind           string
	server, amount int
	at, lasts      time.Duration
	random         uint64
}

type raftboxCluster struct {
	make     reflect.Value
	machines []*raftboxMachine
	// saved has the persister of each server at its last crash.
	saved     []reflect.Value
	starts    sync.Mutex
	snapshots int
	// faults are the steps that are in force.
	faults   []*raftboxStep
	commands []any
	// highest has the highest index that each server has ever applied.
	highest map[int]int
	written int
}

// raftboxOwnNetwork carries all calls, if it is set.
var raftboxOwnNetwork *raftboxCluster

func raftboxFail(format string, args ...any) {
	fmt.Printf(format+"\n", args...)
	os.Exit(1)
}

// below draws from the step's own random numbers. So a step does the same when others are removed.
func (s *raftboxStep) below(limit int) int {
	s.random = s.random*6364136223846793005 + 1442695040888963407
	return int(s.random >> 33 % uint64(limit))
}

func (s *raftboxStep) delay() time.Duration {
	return time.Duration(1+s.below(s.amount)) * time.Millisecond
}

// RaftboxFaults runs the steps in the environment in place of the tests, if there are any. Its argument is the function Make.
func RaftboxFaults(makeRaft any) {
	plan := strings.NewReader(os.Getenv("RAFTBOX_STEPS"))
	c, servers := &raftboxCluster{make: reflect.ValueOf(makeRaft), highest: map[int]int{}}, 0
	if _, err := fmt.Fscan(plan, &servers, &c.snapshots); err != nil {
		return
	}
	raftboxOwnNetwork, c.machines, c.saved = c, make([]*raftboxMachine, servers), make([]reflect.Value, servers)
	for me := range c.machines {
		c.start(me)
	}
	start, end := time.Now(), time.Duration(0)
	for {
		step := &raftboxStep{}
		if _, err := fmt.Fscan(plan, &step.kind, &step.at, &step.lasts, &step.server, &step.amount, &step.random); err != nil {
			break
		}
		time.Sleep(step.at - time.Since(start))
		end = max(end, step.at+step.lasts+time.Duration(step.amount)*time.Millisecond)
		c.begin(step)
	}
	time.Sleep(end - time.Since(start))
	c.agree()
	os.Exit(0)
}

type raftboxRaft interface {
	Start(any) (int, int, bool)
	GetState() (int, bool)
}

// ask calls a function for each running server. It does not wait for a Raft that is stuck.
func (c *raftboxCluster) ask(call func(me int, raft raftboxRaft)) {
	for me, m := range c.machines {
		if !m.isDown {
			go call(me, m.raft.Interface().(raftboxRaft))
		}
	}
	time.Sleep(raftboxLatency / 2)
}

// write passes a new command to each server. A leader that was deposed may take it too.
func (c *raftboxCluster) write() {
	c.ask(func(_ int, raft raftboxRaft) {
		c.written++
		raft.Start(c.written)
	})
}

func (c *raftboxCluster) begin(step *raftboxStep) {
	if step.server == -1 {
		leader, newest := step.below(len(c.machines)), -1
		c.ask(func(me int, raft raftboxRaft) {
			if term, leads := raft.GetState(); leads && term > newest {
				leader, newest = me, term
			}
		})
		step.server = leader
	}
	switch step.kind {
	case "write":
		for count := 0; count < step.amount; count++ {
			c.write()
		}
	case "crash":
		for me, m := range c.machines {
			if step.server == me || step.server == -2 {
				m.crash(step.lasts)
			}
		}
	default:
		c.faults = append(c.faults, step)
		c.showLinks()
		time.AfterFunc(step.lasts, func() {
			step.kind = ""
			c.showLinks()
		})
	}
}

// active returns a fault of a kind that is in force at a server.
func (c *raftboxCluster) active(kind string, server int) *raftboxStep {
	for _, step := range c.faults {
		if step.kind == kind && (step.server == server || step.server == -2) {
			return step
		}
	}
	return nil
}

func (c *raftboxCluster) isCut(from, to int) bool {
	for _, step := range c.faults {
		next := (step.server + 1) % len(c.machines)
		isAlone := step.kind == "isolate" && (from == step.server) != (to == step.server)
		if isAlone || step.kind == "split" && (from == step.server || from == next) != (to == step.server || to == next) {
			return true
		}
	}
	return false
}

func (c *raftboxCluster) showLinks() {
	for from, m := range c.machines {
		for to := 0; m != nil && to < len(m.ends); to++ {
			raftboxEnable(m.ends[to].raftbox.name, !c.isCut(from, to))
		}
	}
}

// agree waits until all servers have applied a command from after the faults.
func (c *raftboxCluster) agree() {
	before := c.written
	for start, round := time.Now(), 0; time.Since(start) < raftboxPatience; round++ {
		if round%10 == 0 {
			c.write()
		}
		time.Sleep(50 * time.Millisecond)
		lowest := len(c.commands)
		for _, m := range c.machines {
			lowest = min(lowest, m.applied)
		}
		for _, command := range c.commands[:lowest] {
			if number, ok := command.(int); ok && number > before {
				return
			}
		}
	}
	slowest := slices.MinFunc(c.machines, func(one, other *raftboxMachine) int { return one.applied - other.applied })
	slowest.server.report(raftboxStuckRecord, func(r raftboxRecord) raftboxRecord { return r.number(int64(slowest.applied)) })
	raftboxFail("failed to reach agreement in %v without faults", raftboxPatience)
}

func raftboxEncode(value any) []byte {
	var buffer bytes.Buffer
	if err := gob.NewEncoder(&buffer).Encode(value); err != nil {
		raftboxFail("gob cannot encode an RPC: %v", err)
	}
	return buffer.Bytes()
}

func raftboxDecode(encoded []byte, value any) {
	if err := gob.NewDecoder(bytes.NewReader(encoded)).Decode(value); err != nil {
		raftboxFail("gob cannot decode an RPC: %v", err)
	}
}

// travel takes the time of a message, and returns whether it arrives. late is the fault that delays it at the server.
func (c *raftboxCluster) travel(from, to int, late string, server int) bool {
	delay, arrives := raftboxLatency, !c.isCut(from, to)
	if step := c.active(late, server); step != nil && step.below(2) == 0 {
		delay += step.delay()
	}
	if step := c.active("lose", server); step != nil && step.below(3) == 0 {
		arrives = false
	}
	time.Sleep(delay)
	return arrives
}

// deliver calls the handler of a request. It returns the reply, or nil if the server is down or crashes first.
func (c *raftboxCluster) deliver(to int, method string, request []byte) []byte {
	m, replies := c.machines[to], make(chan []byte, 1)
	if m == nil || m.isDown {
		return nil
	}
	handler, ok := m.raft.Type().MethodByName(method[strings.LastIndex(method, ".")+1:])
	if !ok || handler.Type.NumIn() != 3 {
		raftboxFail("there is no handler for %s", method)
	}
	go func() {
		args, reply := reflect.New(handler.Type.In(1)), reflect.New(handler.Type.In(2).Elem())
		raftboxDecode(request, args.Interface())
		raftboxHandle(handler.Func, []reflect.Value{m.raft, args.Elem(), reply})
		if m.isDown {
			return
		}
		replies <- raftboxEncode(reply.Interface())
		isVote := strings.Contains(strings.ToLower(method), "vote")
		if c.active("crash-after-vote", to) != nil && isVote {
			m.crash(raftboxLatency)
		} else if step := c.active("crash-after-reply", to); step != nil && step.below(3) == 0 {
			m.crash(raftboxLatency)
		}
	}()
	select {
	case reply := <-replies:
		return reply
	case <-m.crashed:
		if len(replies) > 0 {
			return <-replies
		}
		return nil
	}
}

// call stands for ClientEnd.Call.
func (c *raftboxCluster) call(end *ClientEnd, method string, args, reply any) bool {
	m, to, request := end.raftbox.from.machine, end.raftbox.to, raftboxEncode(args)
	if m.isDown {
		select {}
	}
	if step := c.active("double", to); step != nil && !c.isCut(m.me, to) && step.below(2) == 0 {
		time.AfterFunc(raftboxLatency+step.delay(), func() { c.deliver(to, method, request) })
	}
	var answer []byte
	if c.travel(m.me, to, "late-requests", to) {
		answer = c.deliver(to, method, request)
	}
	if answer == nil || !c.travel(to, m.me, "late-replies", to) {
		time.Sleep(raftboxTimeout)
		return false
	}
	raftboxDecode(answer, reply)
	return true
}
