package main

import (
	"sync"
	"time"
)

// startWorkers starts two goroutines that each take both locks, in opposite orders or in the same one.
func startWorkers(areOpposite bool) (done *sync.WaitGroup) {
	var log sync.Mutex
	var state sync.RWMutex
	done = new(sync.WaitGroup)

	done.Go(func() {
		state.RLock()
		defer state.RUnlock()
		time.Sleep(10 * time.Millisecond)
		log.Lock() // line: snapshot
		defer log.Unlock()
	})
	done.Go(func() {
		time.Sleep(time.Millisecond)
		if areOpposite {
			log.Lock()
			state.Lock() // line: compact
		} else {
			state.Lock()
			log.Lock()
		}
		state.Unlock()
		log.Unlock()
	})
	return done
}
