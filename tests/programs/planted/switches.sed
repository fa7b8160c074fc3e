# Puts switches into hashicorp/raft 1.7.2 and its store. Each bug is off unless the variable PLANTED names it.

# Planted bugs.
s/if lastTerm > req.LastLogTerm /&\&\& !planted("vote-ignores-log") \&\& !(planted("vote-by-length") \&\& req.LastLogIndex >= lastIdx) /
s/&& lastIdx > req.LastLogIndex /&\&\& !planted("vote-ignores-log") \&\& !planted("vote-by-term") /
s/if lastVoteTerm == req.Term /&\&\& !planted("two-votes") \&\& (hasVoted || !planted("vote-lost")) /
s/ persistVote(term .*{$/& hasVoted = true/
s/"lost leadership because received a requestVote.*/&; if planted("drops-uncommitted") { r.dropUncommitted() }/
s/if entry.Term != storeEntry.Term /&\&\& !planted("conflicts-stay") /
s/if a.PrevLogTerm != prevLogTerm /&\&\& !planted("no-previous-term") /
s/quorumMatchIndex := .*/&; if planted("one-copy") { quorumMatchIndex = matched[len(matched)-1] }/
s/quorumMatchIndex >= c.startIndex/(& || planted("old-terms-by-count"))/
s/sink, err := r.snapshots.Create(version, snapReq/if planted("snapshot-term") { snapReq.term = r.getCurrentTerm() }; &/
s/handle.NoSync = .*/& || os.Getenv("PLANTED") == "no-sync"/

# Repairs of public bugs. The number of its issue switches a bug on again.
s/trans.SetHeartbeatHandler(r.processHeartbeat)/if planted("695") { & }/
s/ setupLeaderState() {$/& if !planted("696") { r.setLeadershipTransferInProgress(false) }/
s/if a.PrevLogEntry > 0 {/a = r.afterSnapshot(a); &/
s/r.setLastSnapshot(req.LastLogIndex, req.LastLogTerm)/&; r.dropReplacedLog(req.LastLogIndex, req.LastLogTerm)/
s/index <= lastLog.Index; index++ {$/index <= r.getLastIndex(); index++ {/
s/r.setLastSnapshot(snapshot.Index, snapshot.Term)/&; r.dropReplacedLog(snapshot.Index, snapshot.Term)/

# Repairs of findings in docs/project/findings.md: two old snapshots that replace a newer one, two sets of members that no log has,
# and the deadlock of the pipeline.
s/r.setLastSnapshot(snapReq.index, snapReq.term)/if snapReq.index >= r.lastSnapshotIndex { & }/
s/var reqConfiguration Configuration/if req.LastLogIndex < r.getLastApplied() { resp.Success = true; return }; &/
s/r.logger.Info("Installed remote snapshot")/r.readConfigurations(req.LastLogIndex + 1); &/
s/r.setLatestConfiguration(configuration, index)/if r.getLastIndex() < index { return }; &/
s/defer close(finishCh)/&; defer p.Close()/
