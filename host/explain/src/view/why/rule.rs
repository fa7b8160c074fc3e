//! The rules that a [`Why`](super::Why) names: those of Raft, close to the words of the paper, and those of raftbox.

/// A rule and its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The rule.
    pub text: &'static str,
    /// The source: sections of the paper or the thesis, or a part of raftbox.
    pub section: &'static str,
}

/// Defines a constant for each rule, with its text as its documentation.
macro_rules! rules {
    ($($name:ident: $section:literal, $text:literal;)+) => {
        $(
            #[doc = concat!("`", $text, "` (", $section, ")")]
            pub const $name: Rule = Rule { text: $text, section: $section };
        )+

        /// Every rule.
        pub const ALL: &[Rule] = &[$($name,)+];
    };
}

rules! {
    VOTE_TERM: "paper, figure 2 (RequestVote, receiver 1) and 5.1",
        "Reply false if term < currentTerm.";
    VOTE_ONCE: "paper, figure 2 (RequestVote, receiver 2) and 5.2",
        "Grant the vote only if votedFor is null or the candidate: one vote in a term, first come, first served.";
    VOTE_LOG: "paper, figure 2 (RequestVote, receiver 2) and 5.4.1",
        "Grant the vote only if the candidate's log is at least as up to date: a later last term wins, and with \
         equal last terms the longer log.";
    VOTE_ALIVE: "paper, 6, and thesis, 4.2.3 and 9.6",
        "A node grants no vote until it has not heard from its leader for the minimum election timeout.";
    APPEND_TERM: "paper, figure 2 (AppendEntries, receiver 1) and 5.1",
        "Reply false if term < currentTerm.";
    APPEND_PREVIOUS: "paper, figure 2 (AppendEntries, receiver 2) and 5.3",
        "Reply false if the log has no entry at prevLogIndex whose term is prevLogTerm.";
    APPEND_CONFLICT: "paper, figure 2 (AppendEntries, receiver 3) and 5.3",
        "If an existing entry conflicts with a new one (same index, other term), delete it and all that follow it.";
    APPEND_NEW: "paper, figure 2 (AppendEntries, receiver 4) and 5.3",
        "Append any new entries that are not in the log already.";
    COMMIT_FOLLOWER: "paper, figure 2 (AppendEntries, receiver 5) and 5.3",
        "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of the last new entry).";
    APPLY: "paper, figure 2 (all servers) and 5.3",
        "If commitIndex > lastApplied: increment lastApplied, and apply log[lastApplied] to the state machine.";
    HIGHER_TERM: "paper, figure 2 (all servers) and 5.1",
        "If a message carries a term T > currentTerm: set currentTerm = T, and convert to follower.";
    ELECTION_TIMEOUT: "paper, figure 2 (followers, candidates) and 5.2",
        "If the election timeout elapses without hearing a current leader or granting a vote: convert to candidate, \
         increment currentTerm, vote for self, and request votes from the others.";
    PRE_VOTE: "thesis, 9.6",
        "Before a node increments its term, it asks whether a majority would vote for it. So a node that was cut off \
         does not disturb the others.";
    MAJORITY: "paper, figure 2 (candidates) and 5.2",
        "If a majority of the voters grants its vote: become leader.";
    OTHER_LEADER: "paper, figure 2 (candidates) and 5.2",
        "If an AppendEntries from a new leader arrives: convert to follower.";
    FOLLOW: "paper, 5.2",
        "The sender of a valid AppendEntries is the leader of its term.";
    LEADER_APPEND: "paper, figure 2 (leaders) and 5.3",
        "If a client sends a command: append it to the log, and answer after it is applied.";
    LEADER_NOOP: "paper, 8",
        "A leader starts its term with a no-op entry. Until it commits an entry of its own term, it does not know \
         which entries are committed.";
    LEADER_COMMIT: "paper, figure 2 (leaders), 5.3 and 5.4",
        "If a majority has an entry N > commitIndex on disk, and log[N].term == currentTerm: set commitIndex = N.";
    LEADER_OLD_TERM: "paper, 5.4.2 and figure 8",
        "A leader counts copies only for entries of its own term. Earlier entries are committed together with them.";
    NO_LEADER: "paper, 5.3",
        "An entry is committed once its leader has stored it on a majority of the disks. Only a leader can know that.";
    PERSISTENT: "paper, figure 2 (state), and thesis, 3.8",
        "A node saves currentTerm, votedFor and the log on stable storage before it answers.";
    CONFIGURATION: "paper, 6",
        "A node uses the latest configuration in its log, committed or not.";
    SNAPSHOT: "paper, 7",
        "A snapshot replaces the log up to an index. A leader sends it to followers that need the replaced entries.";
    READ: "thesis, 6.4",
        "A read must see every write that was acknowledged before the read began.";
    LEASE: "thesis, 6.4.1 and 4.2.3",
        "A node votes for no other candidate within the minimum election timeout after it heard its leader. So a \
         leader that reached a majority can answer reads for that time, if clocks drift less than a bound.";
    REDIRECT: "paper, 8",
        "Only the leader serves clients. Other nodes reject a request, and name the leader if they know it.";
    RETRY: "paper, 8, and thesis, 6.3",
        "If a client gets no answer in time, it retries the request with the same number. So the request takes effect \
         only once.";
    UNKNOWN: "thesis, 6.3",
        "An operation without an answer may have taken effect, or may do so later. The client continues in a new \
         session.";
    STALE: "thesis, 6.3",
        "A command is a late duplicate if its session has applied a higher number. It has no effect.";
    SESSION: "thesis, 6.3",
        "A command without an open session has no effect.";
    ANSWER: "paper, figure 2 (leaders) and 5.3",
        "The leader answers after its state machine has applied the entry.";
    LOG_FULL: "raftbox: the client protocol",
        "A leader accepts no commands while its log or its state machine is full.";
    UNCOMMITTED: "raftbox: flow control",
        "A leader limits the uncommitted bytes in its log. It rejects requests beyond the limit.";
    ONE_CHANGE: "thesis, 4.1",
        "A member change must be committed before the next one begins. Two at once could allow majorities that share \
         no node.";
    OWN_COMMIT: "thesis, 4.1, as corrected in 2015",
        "A leader changes the members only after it has committed an entry of its own term.";
    CATCH_UP: "thesis, 4.2.1",
        "A server gets a vote after its log has caught up. An empty voter counts for majorities, but has no entries \
         yet.";
    TRANSFER: "thesis, 3.10",
        "A leader transfers leadership only to a voter. It accepts no requests until that voter has its log and \
         campaigns.";
    CHECK_QUORUM: "thesis, 6.2",
        "A leader steps down if an election timeout elapses without a successful round of heartbeats to a majority.";
    DISK_STALL: "raftbox: elections",
        "A leader whose disk does not answer steps down, so that another node can lead.";
    VOTERS: "paper, 6",
        "Elections and commits need a majority of the voters, so there must be a voter.";
    REMOVED: "thesis, 4.2.2",
        "A leader that removes itself keeps leading until the change is committed. Then it steps down.";
    ONE_VOTER: "thesis, 4.1",
        "A simple change adds or removes one voter. So each old majority shares a node with each new one.";
    JOINT: "paper, 6",
        "A joint configuration starts from a simple one, and ends before the next change.";
    MALFORMED: "raftbox: the client protocol",
        "A node rejects an unreadable request. It has no effect.";
    CUT: "raftbox: the network",
        "A cut link loses every message that a node sends on it or that would arrive.";
    LOSS: "raftbox: the network",
        "The network may lose, delay, duplicate and reorder messages, at random or as the scenario says.";
    ALARM: "raftbox: the clocks",
        "An alarm rings as soon as the node's own clock reaches the alarm time.";
    CRASH: "raftbox: the disks",
        "A crashed node loses its memory. The restart decides which unsynced writes survive.";
    BOOT: "raftbox: the disks",
        "All synced data survives a crash. Each unsynced sector survives or is lost.";
    SYNC_FAILED: "raftbox: the disks",
        "Data of a failed sync never becomes durable.";
    DISK: "raftbox: the disks",
        "A disk may fail, fill up, lie, or corrupt data. Checksums reveal corruption. Raft is not safe if a disk loses \
         data that it reported as durable.";
    HALT: "raftbox: the boundary",
        "A guest halts if it cannot continue safely, and reports the reason.";
    TRAP: "raftbox: the boundary",
        "A guest that panics or makes a forbidden call is down.";
    MOOT: "raftbox: causes",
        "A cause without a target is recorded, but no node takes a turn.";
    PROPERTY: "raftbox: notes",
        "A guest may report assertions of its own. raftbox checks them as well.";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_is_a_sentence_with_a_place() {
        for Rule { text, section } in ALL {
            assert!(text.ends_with('.') && !text.contains("  "), "{text:?}");
            assert!(
                section.starts_with("paper, ") || section.starts_with("thesis, ") || section.starts_with("raftbox: ")
            );
        }
    }
}
