package reported

import (
	"context"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/reported/internal/concurrently"
)

// A hook closes a channel if a select finds the channel open. Two callers can both find it open, and the second close panics.
// https://github.com/dr-dobermann/gobpm/issues/356
func TestBugCheckThenClose(t *testing.T)   { checkThenClose(t, false) }
func TestFixedCheckThenClose(t *testing.T) { checkThenClose(t, true) }

func checkThenClose(t *testing.T, fixed bool) {
	unsubscribed := make(chan struct{})
	var once sync.Once
	unsubscribe := func() {
		if fixed {
			once.Do(func() { close(unsubscribed) })
			return
		}
		select {
		case <-unsubscribed:
		default:
			close(unsubscribed)
		}
	}
	stopping := make(chan struct{})
	serve := func() {
		defer unsubscribe()
		<-stopping
	}
	stop := func() {
		close(stopping)
		unsubscribe()
	}

	concurrently.Run(t, serve, stop)
}

// A reader closes one channel on success, and another at the end of its input. A late select finds both closed, and can miss the success.
// https://github.com/kubevirt/kubevirt/issues/17420
func TestBugBothCasesReady(t *testing.T)   { bothCasesReady(t, false) }
func TestFixedBothCasesReady(t *testing.T) { bothCasesReady(t, true) }

func bothCasesReady(t *testing.T, fixed bool) {
	succeeded, ended := make(chan struct{}), make(chan struct{})
	read := func(events ...string) {
		defer close(ended)
		for _, event := range events {
			if event == "success" {
				close(succeeded)
			}
		}
	}
	success := false
	runJob := func() {
		go read("start", "success")
		select {
		case <-succeeded:
			success = true
		case <-ended:
			if fixed {
				select {
				case <-succeeded:
					success = true
				default:
				}
			}
		}
	}

	concurrently.Run(t, runJob)
	if !success {
		t.Fatal("the caller missed the success of the job")
	}
}

// A failing task wakes another task just before their context is cancelled. The other task checks the context once, and can be too early.
// https://github.com/m3db/m3/pull/1285
func TestBugLateCancel(t *testing.T)   { lateCancel(t, false) }
func TestFixedLateCancel(t *testing.T) { lateCancel(t, true) }

func lateCancel(t *testing.T, fixed bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	cancelOnFailure := func(task func() bool) func() {
		return func() {
			if ok := task(); !ok {
				cancel()
			}
		}
	}
	failing := make(chan struct{})
	fail := func() bool {
		close(failing)
		return false
	}
	worked := false
	work := func() bool {
		<-failing
		if fixed {
			<-ctx.Done()
		}
		worked = ctx.Err() == nil
		return worked
	}

	concurrently.Run(t, cancelOnFailure(fail), cancelOnFailure(work))
	if worked {
		t.Fatal("a task did its work after another task failed")
	}
}

// Timer.Stop cannot cancel a callback that has already started. The callback ignores the stopped flag, so it can publish changes after stop.
// https://github.com/sageox/ox/issues/953
func TestBugCallbackAfterStop(t *testing.T)   { callbackAfterStop(t, false) }
func TestFixedCallbackAfterStop(t *testing.T) { callbackAfterStop(t, true) }

func callbackAfterStop(t *testing.T, fixed bool) {
	synctest.Test(t, func(t *testing.T) {
		const period = 10 * time.Millisecond
		var lock sync.Mutex
		var stopped bool
		var changes, published int
		timer := time.AfterFunc(period, func() {
			lock.Lock()
			defer lock.Unlock()
			if fixed && stopped {
				return
			}
			published = changes
		})
		change := func() {
			lock.Lock()
			defer lock.Unlock()
			changes++
			timer.Reset(period)
		}
		var publishedAtStop int
		stop := func() {
			lock.Lock()
			defer lock.Unlock()
			stopped = true
			timer.Stop()
			publishedAtStop = published
		}

		// The session lasts one period, so it ends when the timer is due.
		session, cancel := context.WithTimeout(context.Background(), period)
		defer cancel()
		concurrently.Run(t, func() {
			change()
			<-session.Done()
			stop()
		})
		synctest.Wait()
		if published != publishedAtStop {
			t.Fatal("the timer published a change after stop")
		}
	})
}

// A group of tasks keeps its first error. A failing task cancels the others before it stores its own, so their "context canceled" can win.
// https://github.com/sourcegraph/sourcegraph-public-snapshot/pull/38681
func TestBugCancelHidesError(t *testing.T)   { cancelHidesError(t, false) }
func TestFixedCancelHidesError(t *testing.T) { cancelHidesError(t, true) }

func cancelHidesError(t *testing.T, fixed bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	errs := make(chan error, 2)
	fail := func() {
		if !fixed {
			cancel()
		}
		errs <- io.ErrUnexpectedEOF
		cancel()
	}
	wait := func() {
		<-ctx.Done()
		errs <- ctx.Err()
	}

	concurrently.Run(t, wait, fail)
	if first := <-errs; first != io.ErrUnexpectedEOF {
		t.Fatalf("the group reports %q, and not the cause", first)
	}
}
