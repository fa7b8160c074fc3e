package looking

import (
	"crypto/sha256"
	"testing"
	"time"
)

// An event loop polls for a second. It must not take millions of rounds, and must still answer soon.
func TestLoopPolls(t *testing.T) {
	requests, rounds := make(chan bool), 0
	go func() {
		for ; ; rounds++ {
			select {
			case <-requests:
			default:
			}
		}
	}()
	for range 20 {
		time.Sleep(50 * time.Millisecond)
		start := time.Now()
		requests <- true
		if time.Since(start) > 25*time.Millisecond {
			t.Errorf("an answer took %v", time.Since(start))
		}
	}
	if rounds > 1_000_000 {
		t.Errorf("%d rounds", rounds)
	}
}

// call makes calls that need some work, up to a number or a time. It returns their number.
func call(most int, timeout time.Duration) int {
	requests, replies, end := make(chan []byte), make(chan [32]byte), time.After(timeout)
	go func() {
		for request := range requests {
			replies <- sha256.Sum256(request)
		}
	}()
	for calls := range most {
		select {
		case requests <- make([]byte, 4096):
			<-replies
		case <-end:
			return calls
		}
	}
	return most
}

func TestLoopCalls(t *testing.T) {
	if call(1_000, time.Second) == 1_000 {
		t.Error("a second has not passed in 1,000 calls")
	}
}

func TestCalculationEndsBeforeItsTimeout(t *testing.T) {
	if call(1_000, 2*time.Minute) < 1_000 {
		t.Error("timeout")
	}
}

func TestCalculationMeetsAShortTimeout(t *testing.T) {
	if call(1_000, time.Second) < 1_000 {
		t.Error("timeout")
	}
}
