package main

import (
	"slices"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/raftio"
	pb "github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

var (
	bugNoSync      = newSwitch("bug-no-sync")      // The file system ignores syncs of new files.
	bugForgetVote  = newSwitch("bug-forget-vote")  // The log store returns no vote.
	bugForgetTerm  = newSwitch("bug-forget-term")  // The log store returns the previous term.
	bugLoseEntries = newSwitch("bug-lose-entries") // The log store omits its last 3 entries.
	bugChangeEntry = newSwitch("bug-change-entry") // The log store returns commands with an extra byte.
)

func selectStorage(expert *config.ExpertConfig) {
	if *useTan {
		expert.LogDBFactory = tan.Factory
	}
	// The broken store wraps Tan, because dragonboat does not export its default store.
	if *bugForgetVote || *bugForgetTerm || *bugLoseEntries || *bugChangeEntry {
		expert.LogDBFactory = brokenStoreFactory{tan.Factory}
	}
	if *bugNoSync {
		// The default store refuses an unknown file system.
		expert.LogDBFactory = tan.Factory
		expert.FS = unsyncedFS{vfs.Default}
	}
}

type unsyncedFS struct{ vfs.FS }

func (fs unsyncedFS) Create(name string) (vfs.File, error) {
	file, err := fs.FS.Create(name)
	return unsyncedFile{file}, err
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error { return nil }

type brokenStoreFactory struct{ config.LogDBFactory }

func (f brokenStoreFactory) Create(
	host config.NodeHostConfig, callback config.LogDBCallback, folders, walFolders []string,
) (raftio.ILogDB, error) {
	store, err := f.LogDBFactory.Create(host, callback, folders, walFolders)
	return brokenStore{store}, err
}

// brokenStore saves everything correctly, and reads it wrongly.
type brokenStore struct{ raftio.ILogDB }

func (s brokenStore) ReadRaftState(shard, replica, snapshotIndex uint64) (raftio.RaftState, error) {
	saved, err := s.ILogDB.ReadRaftState(shard, replica, snapshotIndex)
	if *bugForgetVote {
		saved.State.Vote = 0
	}
	if *bugForgetTerm && saved.State.Term > 1 {
		saved.State.Term--
	}
	if *bugLoseEntries && saved.EntryCount > 3 {
		saved.EntryCount -= 3
		saved.State.Commit = min(saved.State.Commit, saved.FirstIndex+saved.EntryCount-1)
	}
	return saved, err
}

func (s brokenStore) IterateEntries(
	entries []pb.Entry, size, shard, replica, low, high, maxSize uint64,
) ([]pb.Entry, uint64, error) {
	entries, size, err := s.ILogDB.IterateEntries(entries, size, shard, replica, low, high, maxSize)
	for i, entry := range entries {
		if *bugChangeEntry && !entry.IsConfigChange() && len(entry.Cmd) > 0 {
			entries[i].Cmd = append(slices.Clone(entry.Cmd), '!')
		}
	}
	return entries, size, err
}
