// Package concurrently turns hangs and panics of goroutines into test failures.
package concurrently

import (
	"testing"
	"time"
)

// Run calls each function in its own goroutine, and waits for all of them.
// The test fails and stops if a function panics, or still runs after one second.
// The functions must not use t, because they can outlive a failed test.
func Run(t *testing.T, functions ...func()) {
	t.Helper()
	timeout := time.NewTimer(time.Second)
	defer timeout.Stop()
	results := make(chan any, len(functions))
	for _, function := range functions {
		go func() {
			defer func() { results <- recover() }()
			function()
		}()
	}
	for range functions {
		select {
		case cause := <-results:
			if cause != nil {
				t.Fatalf("a goroutine panicked: %v", cause)
			}
		case <-timeout.C:
			t.Fatal("a goroutine did not return within one second")
		}
	}
}
