//go:build go1.21

// Reports the RPCs, the commands and the faults of a course's Raft to the host, which judges them. host/toolchain/src/go/course.rs puts
// the calls into copies of the sources. An overlay adds this file to the package labrpc.

package labrpc

import (
	"reflect"
	"runtime"
	"strings"
	"sync"
	"unsafe"
)

// raftboxServer is one start of a Raft.
type raftboxServer struct {
	number  int64 // the first field: the runtime reads it
	raft    uintptr
	saved   *[]byte
	applyCh reflect.Value
	// lock is the Raft's mutex. holder is the goroutine that took it last, and lockedAt its call site.
	lock     *sync.Mutex
	holder   uint64
	lockedAt uintptr
	// machine is set under raftbox's own faults.
	machine *raftboxMachine
}

// raftboxEnd is a field of ClientEnd. Only the ends of raftbox's own network have a name here.
type raftboxEnd struct {
	name string
	from *raftboxServer
	to   int
}

var (
	raftboxServers []*raftboxServer
	// raftboxCount numbers servers, calls and handlers.
	raftboxCount int64
)

func init() {
	runtime.RaftboxWatch(runtime.RaftboxWatcher{Locked: raftboxLocked, Sends: raftboxSends, Passed: raftboxPassed})
}

func raftboxNext() int64 {
	raftboxCount++
	return raftboxCount
}

func raftboxFind(raft reflect.Value) *raftboxServer {
	for _, server := range raftboxServers {
		if raft.Kind() == reflect.Pointer && server.raft == raft.Pointer() {
			return server
		}
	}
	return nil
}

// report sends a record about a server. The function adds to it.
func (s *raftboxServer) report(kind int64, add func(raftboxRecord) raftboxRecord) (isAlive bool) {
	runtime.RaftboxUnseen(func() { isAlive = add(raftboxNew(kind, s.number)).send(*s.saved) })
	return isAlive
}

func raftboxNothing(r raftboxRecord) raftboxRecord { return r }

// heldAt returns the place where the lock was taken, or 0 if it is free. With isOwn, only the current goroutine counts.
func (s *raftboxServer) heldAt(isOwn bool) int64 {
	goroutine, _ := runtime.RaftboxGoroutine()
	if s.lock == nil || *(*int32)(unsafe.Pointer(s.lock))&1 == 0 || isOwn && s.holder != goroutine {
		return 0
	}
	return raftboxPlace(s.lockedAt)
}

// raftboxBytes returns the fields of a persister that have bytes: the state, and the snapshot.
func raftboxBytes(persister reflect.Value) (all []*[]byte) {
	v := raftboxTarget(persister)
	for place := 0; v.Kind() == reflect.Struct && v.CanAddr() && place < v.NumField(); place++ {
		if v.Field(place).Type() == reflect.TypeOf([]byte{}) {
			all = append(all, (*[]byte)(unsafe.Pointer(v.Field(place).UnsafeAddr())))
		}
	}
	return all
}

// raftboxLock returns the first mutex in a struct. An RWMutex begins with the mutex of its writers.
func raftboxLock(v reflect.Value) *sync.Mutex {
	for place := 0; v.Kind() == reflect.Struct && place < v.NumField(); place++ {
		field := raftboxTarget(v.Field(place))
		if field.CanAddr() && (field.Type().String() == "sync.Mutex" || field.Type().String() == "sync.RWMutex") {
			return (*sync.Mutex)(unsafe.Pointer(field.UnsafeAddr()))
		}
	}
	return nil
}

// raftboxName returns the name of an end, which is in its first field that can have any value.
func raftboxName(end *ClientEnd) string {
	v := reflect.ValueOf(end).Elem()
	for place := 0; end.raftbox.name == "" && place < v.NumField(); place++ {
		if v.Field(place).Kind() == reflect.Interface {
			return raftboxText(v.Field(place))
		}
	}
	return end.raftbox.name
}

// RaftboxMake runs at the start of Make, and its result at the end.
func RaftboxMake(peers []*ClientEnd, me int, persister, applyCh any) func(raft any) {
	s := &raftboxServer{number: raftboxNext(), saved: new([]byte), applyCh: reflect.ValueOf(applyCh), machine: raftboxStarting}
	s.report(raftboxMakeRecord, func(r raftboxRecord) raftboxRecord {
		if all := raftboxBytes(reflect.ValueOf(persister)); len(all) > 0 {
			s.saved = all[0]
		}
		r = r.number(int64(me), int64(len(peers)))
		for to, end := range peers {
			end.raftbox.from, end.raftbox.to = s, to
			r = r.text(raftboxName(end))
		}
		return r
	})
	if s.machine != nil {
		s.machine.server = s
	}
	alive := []*raftboxServer{s}
	for _, other := range raftboxServers {
		if other.applyCh.UnsafePointer() == s.applyCh.UnsafePointer() {
			other.report(raftboxSharedRecord, raftboxNothing)
			s.report(raftboxSharedRecord, raftboxNothing)
		}
		if other.report(raftboxAliveRecord, raftboxNothing) {
			alive = append(alive, other)
		}
	}
	raftboxServers = alive
	before := runtime.RaftboxOwn(unsafe.Pointer(s))
	return func(result any) {
		runtime.RaftboxOwn(before)
		if raft := raftboxTarget(reflect.ValueOf(result)); raft.CanAddr() {
			s.raft, s.lock = raft.UnsafeAddr(), raftboxLock(raft)
			s.report(raftboxMadeRecord, func(r raftboxRecord) raftboxRecord { return r.number(int64(s.raft)) })
		}
	}
}

// RaftboxStart runs at the start of Start, and its result at the end.
func RaftboxStart(raft, command any) func(index, term *int, isLeader *bool) {
	s := raftboxFind(reflect.ValueOf(raft))
	if s == nil {
		return func(*int, *int, *bool) {}
	}
	before := runtime.RaftboxOwn(unsafe.Pointer(s))
	return func(index, term *int, isLeader *bool) {
		runtime.RaftboxOwn(before)
		if *isLeader {
			s.report(raftboxStartRecord, func(r raftboxRecord) raftboxRecord {
				return r.number(int64(*index), int64(*term), raftboxValue(reflect.ValueOf(command), 0)).text(raftboxText(reflect.ValueOf(command)))
			})
		}
	}
}

// RaftboxSnapshot runs at the start of Snapshot.
func RaftboxSnapshot(raft any, index int) {
	if s := raftboxFind(reflect.ValueOf(raft)); s != nil {
		var sites [1]uintptr
		runtime.RaftboxUnseen(func() { runtime.Callers(4, sites[:]) })
		s.report(raftboxSnapshotRecord, func(r raftboxRecord) raftboxRecord { return r.number(int64(index), raftboxPlace(sites[0])) })
	}
}

// RaftboxKill runs at the start of Kill.
func RaftboxKill(raft any) {
	if s := raftboxFind(reflect.ValueOf(raft)); s != nil {
		s.report(raftboxKillRecord, raftboxNothing)
	}
}

// raftboxCall runs at the start of Call, and its result at the end.
func raftboxCall(end *ClientEnd, method string, args, reply any) func(*bool) {
	s, number := end.raftbox.from, raftboxNext()
	if s == nil {
		// Another function than Make has created this Raft.
		if strings.HasSuffix(method, ".RequestVote") {
			runtime.RaftboxUnseen(func() { raftboxNew(raftboxStrayRecord, 0).send(nil) })
		}
		return raftboxClerkCall(end, number, method, args, reply)
	}
	var sites [2]uintptr
	runtime.RaftboxUnseen(func() { runtime.Callers(5, sites[:]) })
	s.report(raftboxCallRecord, func(r raftboxRecord) raftboxRecord {
		r = r.number(number, int64(end.raftbox.to), raftboxPlace(sites[0]), raftboxPlace(sites[1]), s.heldAt(true))
		return r.text(method).message(reflect.ValueOf(args))
	})
	return func(ok *bool) {
		s.report(raftboxReturnRecord, func(r raftboxRecord) raftboxRecord { return r.number(number, raftboxFlag(*ok)) })
	}
}

// raftboxHandle calls a handler with its receiver, its arguments and its reply.
func raftboxHandle(handler reflect.Value, in []reflect.Value) []reflect.Value {
	if len(in) != 3 || raftboxFind(in[0]) == nil {
		if len(in) == 3 {
			raftboxServe(handler, in[1])
		}
		return handler.Call(in)
	}
	s, number := raftboxFind(in[0]), raftboxNext()
	s.report(raftboxHandleRecord, func(r raftboxRecord) raftboxRecord {
		return r.number(number, raftboxPlace(handler.Pointer()+1), s.heldAt(false)).message(in[1])
	})
	before := runtime.RaftboxOwn(unsafe.Pointer(s))
	out := handler.Call(in)
	runtime.RaftboxOwn(before)
	s.report(raftboxReplyRecord, func(r raftboxRecord) raftboxRecord { return r.number(number).message(in[2]) })
	return out
}

func raftboxLocked(lock, site uintptr) {
	goroutine, owner := runtime.RaftboxGoroutine()
	if s := (*raftboxServer)(owner); s != nil && s.machine != nil && uintptr(unsafe.Pointer(s.lock)) == lock {
		s.machine.locked(s.lock)
	}
	for _, s := range raftboxServers {
		if uintptr(unsafe.Pointer(s.lock)) == lock {
			s.holder, s.lockedAt = goroutine, site
		}
	}
}

func raftboxApplier(channel unsafe.Pointer) *raftboxServer {
	for _, s := range raftboxServers {
		if s.applyCh.UnsafePointer() == channel {
			return s
		}
	}
	return nil
}

func raftboxSends(channel unsafe.Pointer, site uintptr) {
	s := raftboxApplier(channel)
	if s == nil {
		return
	}
	if s.machine != nil && site != 0 {
		s.machine.stall(nil)
	}
	goroutine, _ := runtime.RaftboxGoroutine()
	s.report(raftboxSendRecord, func(r raftboxRecord) raftboxRecord {
		return r.number(int64(goroutine), raftboxPlace(site), s.heldAt(true))
	})
}

func raftboxPassed(channel, value unsafe.Pointer) {
	if s := raftboxApplier(channel); s != nil {
		s.report(raftboxApplyRecord, func(r raftboxRecord) raftboxRecord {
			return r.message(reflect.NewAt(s.applyCh.Type().Elem(), value))
		})
	}
}

// The following functions run at the end of the methods of Network with these names.

func raftboxConnect(network, end, server any) {
	raftboxNew(raftboxConnectRecord, raftboxAddress(network)).text(raftboxText(reflect.ValueOf(end))).text(raftboxText(reflect.ValueOf(server))).send(nil)
}

func raftboxEnable(end any, isEnabled bool) {
	raftboxNew(raftboxEnableRecord, raftboxFlag(isEnabled)).text(raftboxText(reflect.ValueOf(end))).send(nil)
}

func raftboxDeleteServer(network, server any) {
	raftboxNew(raftboxDeleteRecord, raftboxAddress(network)).text(raftboxText(reflect.ValueOf(server))).send(nil)
}

func raftboxCleanup(network any) {
	raftboxNew(raftboxCleanupRecord, raftboxAddress(network)).send(nil)
}

func raftboxAddress(network any) int64 {
	return int64(reflect.ValueOf(network).Pointer())
}
