package reported

import (
	"sync"
	"sync/atomic"
	"testing"

	"example.com/reported/internal/concurrently"
)

// Each worker raises the peak by one with a CompareAndSwap, and does not retry. If the second worker swaps first, the peak stays too low.
// https://github.com/ConduitIO/conduit/pull/2557
func TestBugSwapWithoutRetry(t *testing.T)   { swapWithoutRetry(t, false) }
func TestFixedSwapWithoutRetry(t *testing.T) { swapWithoutRetry(t, true) }

func swapWithoutRetry(t *testing.T, fixed bool) {
	var busy, peak int32
	raisePeak := func(count int32) {
		if !fixed {
			atomic.CompareAndSwapInt32(&peak, count-1, count)
			return
		}
		for old := atomic.LoadInt32(&peak); old < count; old = atomic.LoadInt32(&peak) {
			atomic.CompareAndSwapInt32(&peak, old, count)
		}
	}
	// The workers wait for each other, so the true peak is always 2.
	var started sync.WaitGroup
	started.Add(2)
	work := func() {
		raisePeak(atomic.AddInt32(&busy, 1))
		started.Done()
		started.Wait()
		atomic.AddInt32(&busy, -1)
	}

	concurrently.Run(t, work, work)
	if peak != 2 {
		t.Fatalf("the peak is %d workers, expected 2", peak)
	}
}

// A limiter frees a slot before it lowers its count of jobs. The next job can take the slot and see a count above the limit.
// https://github.com/projectdiscovery/utils/issues/702
func TestBugLateDecrement(t *testing.T)   { lateDecrement(t, false) }
func TestFixedLateDecrement(t *testing.T) { lateDecrement(t, true) }

func lateDecrement(t *testing.T, fixed bool) {
	const limit = 1
	slots := make(chan struct{}, limit)
	var jobs atomic.Int32
	acquire := func() {
		slots <- struct{}{}
		jobs.Add(1)
	}
	release := func() {
		if fixed {
			jobs.Add(-1)
			<-slots
		} else {
			<-slots
			jobs.Add(-1)
		}
	}
	var exceeded atomic.Bool
	job := func() {
		acquire()
		defer release()
		if jobs.Load() > limit {
			exceeded.Store(true)
		}
	}

	concurrently.Run(t, job, job)
	if exceeded.Load() {
		t.Fatal("the count of jobs exceeded the limit")
	}
}

// A goroutine stores a value in a sync.Map, and expects LoadOrStore to return that value. Another goroutine can delete the key in between.
// https://github.com/bazelbuild/remote-apis-sdks/pull/165
func TestBugDeleteAfterStore(t *testing.T)   { deleteAfterStore(t, false) }
func TestFixedDeleteAfterStore(t *testing.T) { deleteAfterStore(t, true) }

func deleteAfterStore(t *testing.T, fixed bool) {
	var cache sync.Map
	var lock sync.Mutex
	var loaded any
	update := func() {
		if fixed {
			lock.Lock()
			defer lock.Unlock()
		}
		cache.Store("digest", "stored")
		loaded, _ = cache.LoadOrStore("digest", "fallback")
	}
	evict := func() {
		if fixed {
			lock.Lock()
			defer lock.Unlock()
		}
		cache.Delete("digest")
	}

	concurrently.Run(t, update, evict)
	if loaded != "stored" {
		t.Fatalf("the cache returned the %v value, expected the stored value", loaded)
	}
}

// A handler returns a request to a Pool before the final cleanup. If another handler reuses the request, the cleanup counts it for the wrong backend.
// https://github.com/vllm-project/aibrix/issues/2440
func TestBugUseAfterPut(t *testing.T)   { useAfterPut(t, false) }
func TestFixedUseAfterPut(t *testing.T) { useAfterPut(t, true) }

func useAfterPut(t *testing.T, fixed bool) {
	type request struct{ finished atomic.Bool }
	type backend struct{ pending int }
	pool := sync.Pool{New: func() any { return new(request) }}
	finish := func(r *request, b *backend) {
		if r.finished.CompareAndSwap(false, true) {
			b.pending--
		}
	}
	respond := func(r *request, b *backend) {
		finish(r, b)
		if !fixed {
			pool.Put(r)
		}
	}
	handle := func(b *backend) {
		r := pool.Get().(*request)
		if fixed {
			defer pool.Put(r)
		}
		r.finished.Store(false)
		b.pending++
		defer finish(r, b)
		respond(r, b)
	}

	var first, second backend
	concurrently.Run(t, func() { handle(&first) }, func() { handle(&second) })
	if first.pending != 0 || second.pending != 0 {
		t.Fatal("an idle backend has a wrong count of pending requests")
	}
}
