//! The rules that a [`Why`](super::Why) names: those of Raft, close to the words of the paper, and those of raftbox.

/// A rule and its source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The rule.
    pub text: &'static str,
    /// The source: sections of the paper or the thesis, or a part of raftbox.
    pub section: &'static str,
}

macro_rules! rules {
    ($($(#[$meta:meta])* $name:ident: $section:literal, $text:literal;)+) => {
        $($(#[$meta])* pub const $name: Rule = Rule { text: $text, section: $section };)+

        /// Every rule.
        pub const ALL: &[Rule] = &[$($name,)+];
    };
}

rules! {
    /// A candidate of an old term.
    VOTE_TERM: "paper, figure 2 (RequestVote, receiver 1) and 5.1",
        "Reply false if term < currentTerm.";
    /// One vote a term.
    VOTE_ONCE: "paper, figure 2 (RequestVote, receiver 2) and 5.2",
        "Grant the vote only if votedFor is null or the candidate: one vote in a term, first come, first served.";
    /// The log decides.
    VOTE_LOG: "paper, figure 2 (RequestVote, receiver 2) and 5.4.1",
        "Grant the vote only if the candidate's log is at least as up to date: a later last term wins, and with \
         equal last terms the longer log.";
    /// A vote while a leader works.
    VOTE_ALIVE: "paper, 6, and thesis, 4.2.3 and 9.6",
        "A node grants no vote until it has not heard from its leader for the minimum election timeout.";
    /// An append of an old term.
    APPEND_TERM: "paper, figure 2 (AppendEntries, receiver 1) and 5.1",
        "Reply false if term < currentTerm.";
    /// The consistency check.
    APPEND_PREVIOUS: "paper, figure 2 (AppendEntries, receiver 2) and 5.3",
        "Reply false if the log has no entry at prevLogIndex whose term is prevLogTerm.";
    /// A conflict.
    APPEND_CONFLICT: "paper, figure 2 (AppendEntries, receiver 3) and 5.3",
        "If an existing entry conflicts with a new one (same index, other term), delete it and all that follow it.";
    /// New entries.
    APPEND_NEW: "paper, figure 2 (AppendEntries, receiver 4) and 5.3",
        "Append any new entries that are not in the log already.";
    /// A follower's commit index.
    COMMIT_FOLLOWER: "paper, figure 2 (AppendEntries, receiver 5) and 5.3",
        "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of the last new entry).";
    /// Applying.
    APPLY: "paper, figure 2 (all servers) and 5.3",
        "If commitIndex > lastApplied: increment lastApplied, and apply log[lastApplied] to the state machine.";
    /// A higher term.
    HIGHER_TERM: "paper, figure 2 (all servers) and 5.1",
        "If a message carries a term T > currentTerm: set currentTerm = T, and convert to follower.";
    /// A follower hears nothing.
    ELECTION_TIMEOUT: "paper, figure 2 (followers, candidates) and 5.2",
        "If the election timeout elapses without hearing a current leader or granting a vote: convert to candidate, \
         increment currentTerm, vote for self, and request votes from the others.";
    /// A pre-vote.
    PRE_VOTE: "thesis, 9.6",
        "Before a node increments its term, it asks whether a majority would vote for it. So a node that was cut off \
         does not disturb the others.";
    /// An election is won.
    MAJORITY: "paper, figure 2 (candidates) and 5.2",
        "If a majority of the voters grants its vote: become leader.";
    /// An election is lost.
    OTHER_LEADER: "paper, figure 2 (candidates) and 5.2",
        "If an AppendEntries from a new leader arrives: convert to follower.";
    /// A follower learns of its leader.
    FOLLOW: "paper, 5.2",
        "The sender of a valid AppendEntries is the leader of its term.";
    /// A leader takes a command.
    LEADER_APPEND: "paper, figure 2 (leaders) and 5.3",
        "If a client sends a command: append it to the log, and answer after it is applied.";
    /// A leader begins its term.
    LEADER_NOOP: "paper, 8",
        "A leader starts its term with a no-op entry. Until it commits an entry of its own term, it does not know \
         which entries are committed.";
    /// A leader commits.
    LEADER_COMMIT: "paper, figure 2 (leaders), 5.3 and 5.4",
        "If a majority has an entry N > commitIndex on disk, and log[N].term == currentTerm: set commitIndex = N.";
    /// Entries of earlier terms.
    LEADER_OLD_TERM: "paper, 5.4.2 and figure 8",
        "A leader counts copies only for entries of its own term. Earlier entries are committed together with them.";
    /// Only a leader commits.
    NO_LEADER: "paper, 5.3",
        "An entry is committed once its leader has stored it on a majority of the disks. Only a leader can know that.";
    /// What must be on the disk.
    PERSISTENT: "paper, figure 2 (state), and thesis, 3.8",
        "A node saves currentTerm, votedFor and the log on stable storage before it answers.";
    /// Members.
    CONFIGURATION: "paper, 6",
        "A node uses the latest configuration in its log, committed or not.";
    /// A snapshot.
    SNAPSHOT: "paper, 7",
        "A snapshot replaces the log up to an index. A leader sends it to followers that need the replaced entries.";
    /// A read.
    READ: "thesis, 6.4",
        "A read must see every write that was acknowledged before the read began.";
    /// A lease.
    LEASE: "thesis, 6.4.1 and 4.2.3",
        "A node votes for no other candidate within the minimum election timeout after it heard its leader. So a \
         leader that reached a majority can answer reads for that time, if clocks drift less than a bound.";
    /// A request to a follower.
    REDIRECT: "paper, 8",
        "Only the leader serves clients. Other nodes reject a request, and name the leader if they know it.";
    /// A client retries.
    RETRY: "paper, 8, and thesis, 6.3",
        "If a client gets no answer in time, it retries the request with the same number. So the request takes effect \
         only once.";
    /// A client gives up.
    UNKNOWN: "thesis, 6.3",
        "An operation without an answer may have taken effect, or may do so later. The client continues in a new \
         session.";
    /// A late duplicate.
    STALE: "thesis, 6.3",
        "A command is a late duplicate if its session has applied a higher number. It has no effect.";
    /// The session is gone.
    SESSION: "thesis, 6.3",
        "A command without an open session has no effect.";
    /// An answer.
    ANSWER: "paper, figure 2 (leaders) and 5.3",
        "The leader answers after its state machine has applied the entry.";
    /// The log is full.
    LOG_FULL: "raftbox: the client protocol",
        "A leader accepts no commands while its log or its state machine is full.";
    /// Too much is not committed.
    UNCOMMITTED: "raftbox: flow control",
        "A leader limits the uncommitted bytes in its log. It rejects requests beyond the limit.";
    /// Two changes of members.
    ONE_CHANGE: "thesis, 4.1",
        "A member change must be committed before the next one begins. Two at once could allow majorities that share \
         no node.";
    /// A new leader's change of members.
    OWN_COMMIT: "thesis, 4.1, as corrected in 2015",
        "A leader changes the members only after it has committed an entry of its own term.";
    /// A promotion.
    CATCH_UP: "thesis, 4.2.1",
        "A server gets a vote after its log has caught up. An empty voter counts for majorities, but has no entries \
         yet.";
    /// A transfer of leadership.
    TRANSFER: "thesis, 3.10",
        "A leader transfers leadership only to a voter. It accepts no requests until that voter has its log and \
         campaigns.";
    /// A leader without a majority.
    CHECK_QUORUM: "thesis, 6.2",
        "A leader steps down if an election timeout elapses without a successful round of heartbeats to a majority.";
    /// A leader whose disk stalls.
    DISK_STALL: "raftbox: elections",
        "A leader whose disk does not answer steps down, so that another node can lead.";
    /// No voters.
    VOTERS: "paper, 6",
        "Elections and commits need a majority of the voters, so there must be a voter.";
    /// A leader removes itself.
    REMOVED: "thesis, 4.2.2",
        "A leader that removes itself keeps leading until the change is committed. Then it steps down.";
    /// A simple change.
    ONE_VOTER: "thesis, 4.1",
        "A simple change adds or removes one voter. So each old majority shares a node with each new one.";
    /// A joint configuration.
    JOINT: "paper, 6",
        "A joint configuration starts from a simple one, and ends before the next change.";
    /// An unreadable request.
    MALFORMED: "raftbox: the client protocol",
        "A node rejects an unreadable request. It has no effect.";
    /// A link is cut.
    CUT: "raftbox: the network",
        "A cut link loses every message that a node sends on it or that would arrive.";
    /// A random loss.
    LOSS: "raftbox: the network",
        "The network may lose, delay, duplicate and reorder messages, at random or as the scenario says.";
    /// An alarm.
    ALARM: "raftbox: the clocks",
        "An alarm rings as soon as the node's own clock reaches the alarm time.";
    /// A crash.
    CRASH: "raftbox: the disks",
        "A crashed node loses its memory. The restart decides which unsynced writes survive.";
    /// A boot.
    BOOT: "raftbox: the disks",
        "All synced data survives a crash. Each unsynced sector survives or is lost.";
    /// A disk failed.
    SYNC_FAILED: "raftbox: the disks",
        "Data of a failed sync never becomes durable.";
    /// A disk fault.
    DISK: "raftbox: the disks",
        "A disk may fail, fill up, lie, or corrupt data. Checksums reveal corruption. Raft is not safe if a disk loses \
         data that it reported as durable.";
    /// A node stopped itself.
    HALT: "raftbox: the boundary",
        "A guest halts if it cannot continue safely, and reports the reason.";
    /// A node trapped.
    TRAP: "raftbox: the boundary",
        "A guest that panics or makes a forbidden call is down.";
    /// An ignored cause.
    MOOT: "raftbox: causes",
        "A cause without a target is recorded, but no node takes a turn.";
    /// A guest's claim.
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
