package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// write is an entry of the log. If it has an old value, the key must have that one. Without a value, it deletes the key.
type write struct {
	Key, Old, Value string
}

// state has the texts by their keys, the index of the last write, and a hash of all writes so far.
type state struct {
	Values map[string]string
	Index  uint64
	Hash   uint32
}

type store struct {
	mutex sync.Mutex
	state state
}

// report prints the line by which raftbox compares the replicas. Its hash covers the values, because equal writes can still leave different ones.
// fmt prints a map in the order of its keys.
func (s *store) report() {
	fmt.Printf("applied %d %08x\n", s.state.Index, crc32.Update(s.state.Hash, crc32.IEEETable, fmt.Append(nil, s.state.Values)))
}

func (s *store) get(key string) string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.state.Values[key]
}

// Apply takes an entry of the log, which only this program writes. It returns whether the value is set.
func (s *store) Apply(entry *raft.Log) any {
	var change write
	if err := json.Unmarshal(entry.Data, &change); err != nil {
		panic(err)
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.state.Index, s.state.Hash = entry.Index, crc32.Update(s.state.Hash, crc32.IEEETable, entry.Data)
	defer s.report()
	if change.Old != "" && change.Old != s.state.Values[change.Key] {
		return false
	}
	if change.Value == "" {
		delete(s.state.Values, change.Key)
	} else {
		s.state.Values[change.Key] = change.Value
	}
	return true
}

func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	bytes, err := json.Marshal(s.state)
	return snapshot(bytes), err
}

func (s *store) Restore(from io.ReadCloser) error {
	var restored state
	if err := errors.Join(json.NewDecoder(from).Decode(&restored), from.Close()); err != nil {
		return err
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.state = restored
	s.report()
	return nil
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s snapshot) Release() {}
