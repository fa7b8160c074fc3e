package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// command is an entry of the Raft log.
type command struct {
	Op    string `json:"op"`
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
}

// store is the replicated state machine. It implements raft.FSM.
type store struct {
	mu     sync.Mutex
	values map[string]string
}

func newStore() *store {
	return &store{values: map[string]string{}}
}

func (s *store) get(key string) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, found := s.values[key]
	return value, found
}

// Apply executes a committed command.
func (s *store) Apply(entry *raft.Log) any {
	var cmd command
	if err := json.Unmarshal(entry.Data, &cmd); err != nil {
		log.Fatalf("entry %d is damaged: %v", entry.Index, err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	switch cmd.Op {
	case "put":
		s.values[cmd.Key] = cmd.Value
	case "delete":
		delete(s.values, cmd.Key)
	}
	return nil
}

// Snapshot copies the values, because Raft saves them while Apply goes on.
func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return snapshot(maps.Clone(s.values)), nil
}

// Restore loads a snapshot, from the disk at a start or from the leader.
func (s *store) Restore(source io.ReadCloser) error {
	defer source.Close()
	var restored snapshot
	if err := json.NewDecoder(source).Decode(&restored); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.values, restored)
	return nil
}

// snapshot implements raft.FSMSnapshot.
type snapshot map[string]string

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s snapshot) Release() {}
