// The levers of hashicorp/raft. The state machine of the program is not wrapped, so the library still finds its ApplyBatch.

package raft

// raftboxPerformsLevers runs in several goroutines of the library, which must not wait for the calls below.
func (r *Raft) raftboxPerformsLevers() {
	for lever, ok := r.raftboxLevers.next(); ok; lever, ok = r.raftboxLevers.next() {
		switch lever.kind {
		case raftboxSnapshot, raftboxCompact:
			go r.raftboxTakesSnapshot(lever)
		case raftboxTransfer:
			go r.raftboxHandsOver(lever)
		}
	}
}

func (r *Raft) raftboxTakesSnapshot(lever raftboxLever) {
	if lever.kind == raftboxCompact {
		r.raftboxTrims++
		defer func() { r.raftboxTrims-- }()
	}
	if r.Snapshot().Error() == nil && (lever.kind == raftboxSnapshot || raftboxCanTrim) {
		lever.performed()
	}
}

// raftboxTrailingLogs lowers that setting while a lever trims the log. An operator would call ReloadConfig, which would race with
// the program's own calls.
func (r *Raft) raftboxTrailingLogs(usual uint64) uint64 {
	if r.raftboxTrims > 0 && usual > 1 {
		return 1
	}
	return usual
}

func (r *Raft) raftboxHandsOver(lever raftboxLever) {
	members := r.GetConfiguration()
	if members.Error() != nil || r.State() != Leader {
		return
	}
	for _, server := range members.Configuration().Servers {
		if server.Suffrage == Voter && raftboxWord(string(server.ID)) == lever.successor {
			// The library refuses a second transfer later, and any other one at once.
			isBusy := r.getLeadershipTransferInProgress()
			_, isRefused := r.LeadershipTransferToServer(server.ID, server.Address).(errorFuture)
			if !isBusy && !isRefused {
				lever.performed()
			}
		}
	}
}
