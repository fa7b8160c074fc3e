package main

import (
	"io"

	"github.com/hashicorp/raft"
)

const snapshotData = "x"

// emptyFSM has no state, and is also its own snapshot.
type emptyFSM struct{}

func (emptyFSM) Apply(*raft.Log) any                 { return nil }
func (emptyFSM) Snapshot() (raft.FSMSnapshot, error) { return emptyFSM{}, nil }
func (emptyFSM) Restore(io.ReadCloser) error         { return nil }
func (emptyFSM) Release()                            {}

func (emptyFSM) Persist(sink raft.SnapshotSink) error {
	if _, err := io.WriteString(sink, snapshotData); err != nil {
		return err
	}
	return sink.Close()
}

type batchingFSM struct{ emptyFSM }

func (batchingFSM) ApplyBatch(logs []*raft.Log) []any { return make([]any, len(logs)) }
