package main

import pb "go.etcd.io/raft/v3/raftpb"

var (
	useOldLogs    = newSwitch("old-logs")        // Each server has 3 entries from before the run.
	useLongerLog  = newSwitch("longer-log")      // S1 has one more such entry, as after a shutdown under load.
	useForceNew   = newSwitch("force-new")       // A restart imitates etcd's --force-new-cluster.
	bugForgetTerm = newSwitch("bug-forget-term") // A restart returns to the first term.
)

// All servers begin with a snapshot that names the voters.
const (
	firstIndex = 10
	firstTerm  = 5
)

type savedState struct {
	HardState pb.HardState
	Snapshot  pb.Snapshot
	Entries   []pb.Entry
}

// loadState returns the state with which a node starts.
func loadState(fileName string, id uint64, voters []uint64) (*stateFile, savedState) {
	var state savedState
	file, isRestart := openStateFile(fileName, &state)
	switch {
	case !isRestart:
		state = initialState(voters)
		file.save(state)
	case *useForceNew:
		state.forceNewCluster(id, voters)
		file.save(state)
	case *bugForgetTerm:
		state.HardState = pb.HardState{Term: firstTerm, Commit: state.HardState.Commit}
	}
	return file, state
}

func initialState(voters []uint64) savedState {
	metadata := pb.SnapshotMetadata{Index: firstIndex, Term: firstTerm, ConfState: pb.ConfState{Voters: voters}}
	state := savedState{
		HardState: pb.HardState{Term: firstTerm, Commit: firstIndex},
		Snapshot:  pb.Snapshot{Metadata: metadata},
	}

	var entryCount uint64
	if *useOldLogs {
		entryCount = 3
	}
	if *useLongerLog && *machine == 1 {
		entryCount++
	}
	for i := range entryCount {
		entry := pb.Entry{Index: firstIndex + 1 + i, Term: firstTerm, Data: []byte{byte(i)}}
		state.Entries = append(state.Entries, entry)
	}
	return state
}

// forceNewCluster drops the uncommitted entries, and commits the removal of the other voters without a quorum.
func (s *savedState) forceNewCluster(survivor uint64, voters []uint64) {
	s.Entries = s.Entries[:s.HardState.Commit-s.Snapshot.Metadata.Index]
	for _, voter := range voters {
		if voter == survivor {
			continue
		}
		removal := pb.ConfChange{Type: pb.ConfChangeRemoveNode, NodeID: voter}
		data, err := removal.Marshal()
		check(err)
		s.HardState.Commit++
		entry := pb.Entry{Index: s.HardState.Commit, Term: s.HardState.Term, Type: pb.EntryConfChange, Data: data}
		s.Entries = append(s.Entries, entry)
	}
}
