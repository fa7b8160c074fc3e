package looking

import (
	"crypto/sha256"
	"sync/atomic"
	"testing"
	"time"
)

// An event loop polls for a while. It must still answer soon.
func TestLoopPolls(t *testing.T) {
	requests := make(chan bool)
	go func() {
		for {
			select {
			case <-requests:
			default:
			}
		}
	}()
	for range 3 {
		time.Sleep(50 * time.Millisecond)
		start := time.Now()
		requests <- true
		if time.Since(start) > 25*time.Millisecond {
			t.Errorf("an answer took %v", time.Since(start))
		}
	}
}

// An interruption is short, although another goroutine is always ready.
func TestBesideASpin(t *testing.T) {
	var steps atomic.Int32
	go func() {
		for steps.Load() < 20 {
		}
	}()
	start := time.Now()
	for range 20 {
		steps.Add(1)
	}
	if time.Since(start) > 100*time.Millisecond {
		t.Errorf("20 steps took %v", time.Since(start))
	}
}

// call hands some blocks to a worker within a second.
func call(t *testing.T, blocks, size int) {
	requests, replies, start := make(chan []byte), make(chan [32]byte), time.Now()
	go func() {
		for request := range requests {
			replies <- sha256.Sum256(request)
		}
	}()
	for range blocks {
		requests <- make([]byte, size)
		<-replies
		if time.Since(start) > time.Second {
			t.Fatal("timeout")
		}
	}
}

func TestLoopOfLargeCalls(t *testing.T) { call(t, 1_000, 4096) }
func TestLoopOfManyCalls(t *testing.T)  { call(t, 50_000, 0) }

// This is more work than raftbox's processor does in time.
func TestTooMuchWork(t *testing.T) { call(t, 400_000, 512) }
