// Package reported has small models of concurrency bugs from public reports.
// Each TestBug fails with some schedules. Its TestFixed twin passes with every schedule.
package reported

import (
	"sync"
	"sync/atomic"
	"testing"

	"example.com/reported/internal/concurrently"
)

// The state machine takes its own lock, then the lock of its Raft node. The test takes the two locks in the opposite order.
// https://github.com/nats-io/nats-server/pull/6593
func TestBugLockOrder(t *testing.T)   { lockOrder(t, false) }
func TestFixedLockOrder(t *testing.T) { lockOrder(t, true) }

func lockOrder(t *testing.T, fixed bool) {
	var machineLock, nodeLock sync.Mutex
	var entries, applied, lag int
	markApplied := func(index int) {
		nodeLock.Lock()
		defer nodeLock.Unlock()
		applied = index
	}
	apply := func() {
		machineLock.Lock()
		entries++
		index := entries
		if fixed {
			machineLock.Unlock()
		} else {
			defer machineLock.Unlock()
		}
		markApplied(index)
	}
	inspect := func() {
		nodeLock.Lock()
		defer nodeLock.Unlock()
		machineLock.Lock()
		defer machineLock.Unlock()
		lag = entries - applied
	}

	concurrently.Run(t, apply, inspect)
	if lag < 0 {
		t.Fatal("the node is ahead of its state machine")
	}
}

// A reader takes the same read lock twice. A writer that arrives in between waits for the first RLock, and blocks the second.
// https://github.com/authzed/spicedb/issues/1485
func TestBugRecursiveReadLock(t *testing.T)   { recursiveReadLock(t, false) }
func TestFixedRecursiveReadLock(t *testing.T) { recursiveReadLock(t, true) }

func recursiveReadLock(t *testing.T, fixed bool) {
	var lock sync.RWMutex
	references := []int{2}
	isLive := func(node int) bool {
		if !fixed {
			lock.RLock()
			defer lock.RUnlock()
		}
		return references[node] > 0
	}
	live := 0
	count := func() {
		lock.RLock()
		defer lock.RUnlock()
		for node := range references {
			if isLive(node) {
				live++
			}
		}
	}
	release := func() {
		lock.Lock()
		defer lock.Unlock()
		references[0]--
	}

	concurrently.Run(t, count, release)
	if live != 1 {
		t.Fatalf("counted %d live nodes, expected 1", live)
	}
}

// A caller starts a goroutine and waits on a Cond for the answer. The goroutine does not take the lock, so its Broadcast can come before Wait.
// https://github.com/tailscale/tailscale/pull/2865
func TestBugEarlyBroadcast(t *testing.T)   { earlyBroadcast(t, false) }
func TestFixedEarlyBroadcast(t *testing.T) { earlyBroadcast(t, true) }

func earlyBroadcast(t *testing.T, fixed bool) {
	var lock sync.Mutex
	answered := sync.NewCond(&lock)
	var online atomic.Bool
	answer := func() {
		online.Store(true)
		if fixed {
			lock.Lock()
			defer lock.Unlock()
		}
		answered.Broadcast()
	}
	refresh := func() {
		lock.Lock()
		defer lock.Unlock()
		go answer()
		answered.Wait()
	}

	concurrently.Run(t, refresh)
	if !online.Load() {
		t.Fatal("refresh returned before the answer")
	}
}

// The goroutine of a gauge adds itself to a WaitGroup. If Wait comes before Add, stop returns while the goroutine still has work.
// https://github.com/netlify/netlify-commons/pull/342
func TestBugLateAdd(t *testing.T)   { lateAdd(t, false) }
func TestFixedLateAdd(t *testing.T) { lateAdd(t, true) }

func lateAdd(t *testing.T, fixed bool) {
	var running sync.WaitGroup
	var value, flushed atomic.Int32
	stopping := make(chan struct{})
	if fixed {
		running.Add(1)
	}
	go func() {
		if !fixed {
			running.Add(1)
		}
		defer running.Done()
		<-stopping
		flushed.Store(value.Load())
	}()
	increment := func() { value.Add(1) }
	var final int32
	stop := func() {
		close(stopping)
		running.Wait()
		final = flushed.Load()
	}

	concurrently.Run(t, increment, increment)
	concurrently.Run(t, stop)
	if final != 2 {
		t.Fatal("stop returned before the gauge flushed its value")
	}
}

// All runners close the same channel, but each has its own Once. Two overlapping starts build a spare runner, so the channel is closed twice.
// https://github.com/milvus-io/milvus/issues/51730
func TestBugOncePerRunner(t *testing.T)   { oncePerRunner(t, false) }
func TestFixedOncePerRunner(t *testing.T) { oncePerRunner(t, true) }

func oncePerRunner(t *testing.T, fixed bool) {
	type runner struct{ once *sync.Once }
	closed := make(chan struct{})
	var shared sync.Once
	build := func() *runner {
		if fixed {
			return &runner{&shared}
		}
		return &runner{new(sync.Once)}
	}
	stop := func(r *runner) { r.once.Do(func() { close(closed) }) }

	var lock sync.Mutex
	var current *runner
	start := func() {
		lock.Lock()
		started := current != nil
		lock.Unlock()
		if started {
			return
		}
		built := build()
		lock.Lock()
		defer lock.Unlock()
		if current == nil {
			current = built
		} else {
			stop(built)
		}
	}

	concurrently.Run(t, start, start)
	concurrently.Run(t, func() { stop(current) })
}
