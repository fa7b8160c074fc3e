package main

import (
	"sync"
	"testing"
	"time"
)

// Each test whose name begins with TestCycle has a cycle of locks at its end, and no other test has one.

func TestCycleUnnoticed(t *testing.T) {
	startWorkers(true)
	time.Sleep(time.Second)
}

func TestCycleAwaited(t *testing.T) {
	startWorkers(true).Wait()
}

// A waiting writer keeps the second read lock out.
func TestCycleOfTwoReads(t *testing.T) {
	var state sync.RWMutex
	go func() {
		state.RLock()
		time.Sleep(200 * time.Millisecond)
		state.RLock()
	}()
	time.Sleep(100 * time.Millisecond)
	go state.Lock()
	time.Sleep(time.Second)
}

func TestOrdered(t *testing.T) {
	startWorkers(false).Wait()
}

// The goroutine waits for a lock that it holds itself, until the test unlocks it.
func TestHandOver(t *testing.T) {
	var turn sync.Mutex
	go func() {
		turn.Lock()
		turn.Lock()
	}()
	time.Sleep(time.Second)
	turn.Unlock()
}

// The first goroutine seems to hold the lock for which the second waits, but the test has taken it over.
func TestTakenOver(t *testing.T) {
	var first, second sync.Mutex
	go func() {
		first.Lock()
		time.Sleep(2 * time.Second)
		second.Lock()
	}()
	time.Sleep(time.Second)
	first.Unlock()
	first.Lock()

	go func() {
		second.Lock()
		first.Lock()
	}()
	time.Sleep(2 * time.Second)
}
