package main

import (
	"sort"
	"sync"
)

// Log has methods that the compiler inlines, and others.
type Log[T any] struct {
	mutex   sync.Mutex
	entries []T
}

func NewLog[T any](entries ...T) *Log[T] {
	return &Log[T]{entries: entries}
}

func (l *Log[T]) Len() int { return len(l.entries) }

func (l *Log[T]) Append(entry T) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.entries = append(l.entries, entry)
}

func (l *Log[T]) Truncate(length int) {
	l.entries = l.entries[:length]
}

func Sum(log *Log[int]) int {
	if log.Len() > 100 {
		log.Truncate(100)
	}
	sort.Sort(terms(log.entries))
	sum := 0
	for _, entry := range log.entries {
		sum += entry
	}
	return sum
}

type terms []int

func (t terms) Len() int           { return len(t) }
func (t terms) Less(i, j int) bool { return t[i] < t[j] }
func (t terms) Swap(i, j int)      { t[i], t[j] = t[j], t[i] }

func Unused() []int {
	return make([]int, 3)
}
