//go:build go1.21

// One start of a Raft under raftbox's own faults, with the service above it. An overlay adds this file to the package labrpc.

package labrpc

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"reflect"
	"runtime"
	"strconv"
	"sync"
	"time"
)

type raftboxMachine struct {
	cluster   *raftboxCluster
	me        int
	server    *raftboxServer
	raft      reflect.Value
	persister reflect.Value
	ends      []*ClientEnd
	// applied is the last index that the service has.
	applied int
	isDown  bool
	crashed chan struct{}
}

// raftboxStarting is the machine whose Make runs.
var raftboxStarting *raftboxMachine

// start starts a server with the state that it has saved.
func (c *raftboxCluster) start(me int) {
	types := c.make.Type()
	m := &raftboxMachine{cluster: c, me: me, persister: c.saved[me], crashed: make(chan struct{})}
	if !m.persister.IsValid() {
		m.persister = reflect.New(types.In(2).Elem())
	}
	if saved := raftboxBytes(m.persister); len(saved) > 1 && len(*saved[1]) > 0 {
		m.restore(*saved[1])
	}
	for to := range c.machines {
		end := &ClientEnd{raftbox: raftboxEnd{name: strconv.FormatInt(raftboxNext(), 10)}}
		m.ends = append(m.ends, end)
		raftboxConnect(c, end.raftbox.name, to)
	}
	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, types.In(3).Elem()), 0)
	raftboxStarting = m
	m.raft = raftboxTarget(c.make.Call([]reflect.Value{reflect.ValueOf(m.ends), reflect.ValueOf(me), m.persister, applyCh})[0]).Addr()
	c.machines[me] = m
	c.showLinks()
	go m.serve(applyCh)
}

// crash stops a server, and starts it again after a time. A Raft that has never saved its state is left alone.
func (m *raftboxMachine) crash(down time.Duration) {
	c := m.cluster
	if saved := raftboxBytes(m.persister); m.isDown || len(saved) == 0 || len(*saved[0]) == 0 {
		return
	}
	m.isDown, c.saved[m.me] = true, raftboxCopyPersister(m.persister)
	// No other goroutine may run between the copy and its report.
	raftboxDeleteServer(c, m.me)
	close(m.crashed)
	if raft, ok := m.raft.Interface().(interface{ Kill() }); ok {
		go raft.Kill()
	}
	time.AfterFunc(down, func() {
		c.starts.Lock()
		defer c.starts.Unlock()
		c.start(m.me)
	})
}

// locked runs when a goroutine of the Raft has taken its lock. After a crash it keeps the lock, so all of them stop.
func (m *raftboxMachine) locked(lock *sync.Mutex) {
	if m.isDown {
		select {}
	}
	m.stall(lock)
}

// stall can let the current goroutine stand still, without the lock.
func (m *raftboxMachine) stall(lock *sync.Mutex) {
	step := m.cluster.active("stall", m.me)
	if step == nil || m.isDown || step.below(4) != 0 {
		return
	}
	if lock != nil {
		lock.Unlock()
	}
	time.Sleep(step.delay())
	if lock != nil {
		owner := runtime.RaftboxOwn(nil)
		lock.Lock()
		runtime.RaftboxOwn(owner)
	}
}

// fail ends the run with a sentence about this server. A watcher stops the run first, and explains it.
func (m *raftboxMachine) fail(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	// During a start, the machine before it is still in its place.
	if last := m.cluster.machines[m.me]; last != nil && last.server != nil {
		last.server.report(raftboxRefusalRecord, func(r raftboxRecord) raftboxRecord { return r.text(text) })
	}
	raftboxFail("S%d %s", m.me+1, text)
}

// restore gives the service the state of a snapshot, which is its last index.
func (m *raftboxMachine) restore(snapshot []byte) {
	if gob.NewDecoder(bytes.NewReader(snapshot)).Decode(&m.applied) != nil {
		m.fail("has a snapshot that no service has written")
	}
}

// serve is the service: it checks the messages on applyCh as the course's tester does, and takes snapshots.
func (m *raftboxMachine) serve(applyCh reflect.Value) {
	asks, hasQuestion := m.raft.Interface().(interface{ CondInstallSnapshot(int, int, []byte) bool })
	// Before the lab had snapshots, the service outlived a crash.
	_, hasSnapshots := applyCh.Type().Elem().FieldByName("SnapshotValid")
	for {
		message, isOpen := applyCh.Recv()
		if !isOpen || m.isDown && hasSnapshots {
			return
		}
		is := func(name string) bool { return message.FieldByName(name).IsValid() && message.FieldByName(name).Bool() }
		number := func(name string) int { return int(raftboxValue(message.FieldByName(name), 0)) }
		index := number("CommandIndex") + number("Index")
		switch {
		case is("SnapshotValid"):
			snapshot := message.FieldByName("Snapshot").Bytes()
			if hasQuestion && !asks.CondInstallSnapshot(number("SnapshotTerm"), number("SnapshotIndex"), snapshot) || m.isDown {
				continue
			}
			if m.restore(snapshot); m.applied != number("SnapshotIndex") {
				m.fail("delivers the snapshot up to index %d with SnapshotIndex %d", m.applied, number("SnapshotIndex"))
			}
		case !is("CommandValid") && message.FieldByName("CommandValid").IsValid():
		case index <= m.applied && (hasQuestion || !hasSnapshots):
			// The testers of these years ignore a command that comes twice.
		case index != m.applied+1 && (hasSnapshots || index > m.cluster.highest[m.me]+1):
			m.fail("applies index %d, but its service has the indexes up to %d", index, m.applied)
		default:
			m.apply(index, message.FieldByName("Command").Interface(), hasSnapshots)
		}
	}
}

func (m *raftboxMachine) apply(index int, command any, hasSnapshots bool) {
	c := m.cluster
	if index > len(c.commands) {
		c.commands = append(c.commands, command)
	} else if !reflect.DeepEqual(c.commands[index-1], command) {
		m.fail("applies %v at index %d, where another server has applied %v", command, index, c.commands[index-1])
	}
	m.applied, c.highest[m.me] = index, max(index, c.highest[m.me])
	raft, ok := m.raft.Interface().(interface{ Snapshot(int, []byte) })
	if ok && hasSnapshots && c.snapshots > 0 && (index+m.me)%c.snapshots == 0 {
		m.stall(nil)
		raft.Snapshot(index, raftboxEncode(index))
	}
}
