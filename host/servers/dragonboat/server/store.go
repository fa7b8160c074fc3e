package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/lni/dragonboat/v4/statemachine"
)

// isSet is the result of a write that has set its value.
const isSet = 1

// write is an entry of the log. If it has an old value, the key must have that one. Without a value, it deletes the key.
type write struct {
	Key, Old, Value string
}

// store has the texts by their keys, the index of the last write, and a hash of all writes so far.
// It needs no mutex, because dragonboat has one for it.
type store struct {
	Values map[string]string
	Index  uint64
	Hash   uint32
}

func newStore(_, _ uint64) statemachine.IStateMachine {
	return &store{Values: map[string]string{}}
}

// report prints the line by which raftbox compares the replicas. Its hash covers the values, because equal writes can still leave different ones.
// fmt prints a map in the order of its keys.
func (s *store) report() {
	fmt.Printf("applied %d %08x\n", s.Index, crc32.Update(s.Hash, crc32.IEEETable, fmt.Append(nil, s.Values)))
}

func (s *store) Lookup(key any) (any, error) {
	return s.Values[key.(string)], nil
}

// Update takes an entry of the log, which only this program writes.
func (s *store) Update(entry statemachine.Entry) (statemachine.Result, error) {
	var change write
	if err := json.Unmarshal(entry.Cmd, &change); err != nil {
		return statemachine.Result{}, err
	}
	s.Index, s.Hash = entry.Index, crc32.Update(s.Hash, crc32.IEEETable, entry.Cmd)
	defer s.report()
	if change.Old != "" && change.Old != s.Values[change.Key] {
		return statemachine.Result{}, nil
	}
	if change.Value == "" {
		delete(s.Values, change.Key)
	} else {
		s.Values[change.Key] = change.Value
	}
	return statemachine.Result{Value: isSet}, nil
}

func (s *store) SaveSnapshot(to io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	return json.NewEncoder(to).Encode(s)
}

func (s *store) RecoverFromSnapshot(from io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	var restored store
	if err := json.NewDecoder(from).Decode(&restored); err != nil {
		return err
	}
	*s = restored
	s.report()
	return nil
}

func (s *store) Close() error {
	return nil
}
