package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"sync/atomic"

	sm "github.com/lni/dragonboat/v4/statemachine"
)

// emptyMachine has no state, because the tap reports nothing about a state machine.
type emptyMachine struct{}

func newEmptyMachine(_, _ uint64) sm.IStateMachine { return emptyMachine{} }

func (emptyMachine) Update(sm.Entry) (sm.Result, error) { return sm.Result{}, nil }
func (emptyMachine) Lookup(any) (any, error)            { return nil, nil }
func (emptyMachine) Close() error                       { return nil }

func (emptyMachine) SaveSnapshot(io.Writer, sm.ISnapshotFileCollection, <-chan struct{}) error {
	return nil
}

func (emptyMachine) RecoverFromSnapshot(io.Reader, []sm.SnapshotFile, <-chan struct{}) error {
	return nil
}

// diskMachine saves only the index of its last entry. The index fits in one sector, so a crash cannot tear it.
type diskMachine struct {
	file    *os.File
	applied atomic.Uint64
}

func newDiskMachine(shard, _ uint64) sm.IOnDiskStateMachine {
	file, err := os.OpenFile(fmt.Sprint("/tmp/applied-", shard), os.O_RDWR|os.O_CREATE, 0o600)
	check(err)
	check(file.Truncate(8))
	folder, err := os.Open("/tmp")
	check(err)
	defer folder.Close()
	check(folder.Sync())
	return &diskMachine{file: file}
}

func (m *diskMachine) Open(stop <-chan struct{}) (uint64, error) {
	err := m.RecoverFromSnapshot(m.file, stop)
	return m.applied.Load(), err
}

func (m *diskMachine) Update(entries []sm.Entry) ([]sm.Entry, error) {
	m.applied.Store(entries[len(entries)-1].Index)
	return entries, nil
}

func (m *diskMachine) Sync() error {
	if err := binary.Write(io.NewOffsetWriter(m.file, 0), binary.BigEndian, m.applied.Load()); err != nil {
		return err
	}
	return m.file.Sync()
}

func (m *diskMachine) SaveSnapshot(applied any, snapshot io.Writer, _ <-chan struct{}) error {
	return binary.Write(snapshot, binary.BigEndian, applied)
}

func (m *diskMachine) RecoverFromSnapshot(snapshot io.Reader, _ <-chan struct{}) error {
	var applied uint64
	if err := binary.Read(snapshot, binary.BigEndian, &applied); err != nil {
		return err
	}
	m.applied.Store(applied)
	return nil
}

func (m *diskMachine) PrepareSnapshot() (any, error) { return m.applied.Load(), nil }
func (m *diskMachine) Lookup(any) (any, error)       { return nil, nil }
func (m *diskMachine) Close() error                  { return m.file.Close() }
