package reported

import (
	"sync/atomic"
	"testing"
	"time"
)

// Linux preempts a goroutine that never waits, so this loop ends.
func TestFixedPolling(t *testing.T) {
	var isDone atomic.Bool
	time.AfterFunc(2*time.Millisecond, func() { isDone.Store(true) })
	for !isDone.Load() {
	}
}
