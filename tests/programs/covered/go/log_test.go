package main

import (
	"sync"
	"testing"
)

func TestSum(t *testing.T) {
	log := NewLog(1)
	var writers sync.WaitGroup
	writers.Go(func() { log.Append(2) })
	writers.Wait()
	if sum := Sum(log); sum != 3 {
		t.Fatal(sum)
	}
}
