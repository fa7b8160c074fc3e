//! All logs of a student's Raft cluster, as one tree. raftbox infers them from the RPCs.
//!
//! The leader of a term continues one log, its *base*, with entries of that term. So the index and the term of a last
//! entry identify a whole log (Log Matching, section 5.3), and a [`Tip`] can stand for it. Only the leaders' logs are
//! stored. Each other log is a prefix of one. In figure 8 of the paper, with entries as `index@term`:
//!
//! ```text
//! 1@1 ─┬─ 2@2 ─── 3@4     the tip 3@4 stands for the log 1@1 2@2 3@4; the base of term 4 is 2@2
//!      └─ 2@3             the common prefix of 3@4 and 2@3 is 1@1
//! ```

use raftbox_event::NodeId;
use std::collections::BTreeMap;
use std::fmt;

/// The most entries that a leader can have without having sent them.
const UNSENT_MAX: u64 = 100_000;

/// The last entry of a log, which stands for that log. A greater one is more up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tip {
    pub(crate) term: u64,
    pub(crate) index: u64,
}

impl Tip {
    /// Describes the log that ends with it, to follow "its log".
    pub(crate) fn as_log(self) -> String {
        if self.index == 0 { "is empty".into() } else { format!("ends with {self}") }
    }

    /// Describes it as the last entry in a vote request.
    pub(crate) fn as_last(self) -> String {
        if self.index == 0 { "empty log".into() } else { format!("last: {self}") }
    }
}

impl fmt::Display for Tip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.index {
            0 => write!(f, "no entry"),
            index => write!(f, "entry {index} of term {}", self.term),
        }
    }
}

/// The command of an entry. raftbox sees only hashes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CommandHashes {
    /// The hash that raftbox's checks of Raft get in their *notes*, which must never change. It is invented if they got
    /// the entry before its command was seen.
    pub(crate) in_notes: u64,
    /// The hash in the first RPC that had it.
    pub(crate) in_rpcs: Option<u64>,
    /// Whether `Start` has returned its index.
    pub(crate) is_started: bool,
}

/// The log of the leader of one term.
#[derive(Clone, Debug)]
pub(crate) struct LeaderLog {
    pub(crate) leader: NodeId,
    /// The log at its election.
    base: Tip,
    /// The commands after that.
    commands: Vec<CommandHashes>,
    /// The highest index that each follower has acknowledged.
    pub(crate) acks: BTreeMap<NodeId, u64>,
}

impl LeaderLog {
    pub(crate) fn new(leader: NodeId, base: Tip) -> Self {
        Self { leader, base, commands: Vec::new(), acks: BTreeMap::new() }
    }

    /// Returns the position of an entry in `commands`.
    fn position(&self, entry: Tip) -> Option<usize> {
        entry.index.checked_sub(self.base.index + 1)?.try_into().ok()
    }
}

#[derive(Debug, Default)]
pub(crate) struct LabLogs {
    /// By term.
    pub(crate) leaders: BTreeMap<u64, LeaderLog>,
}

impl LabLogs {
    pub(crate) fn leader(&self, term: u64) -> Option<NodeId> {
        self.leaders.get(&term).map(|log| log.leader)
    }

    /// Returns the log of a term's leader.
    pub(crate) fn leader_log(&self, term: u64) -> Tip {
        match self.leaders.get(&term) {
            Some(LeaderLog { base, commands, .. }) if commands.is_empty() => *base,
            Some(LeaderLog { base, commands, .. }) => Tip { term, index: base.index + commands.len() as u64 },
            None => Tip::default(),
        }
    }

    /// Returns the log with which a term's leader was elected.
    pub(crate) fn log_at_election(&self, term: u64) -> Tip {
        self.leaders.get(&term).map_or(Tip::default(), |log| log.base)
    }

    /// Returns the prefix of a log that ends at `index`, or the whole log if it is shorter.
    pub(crate) fn up_to(&self, mut log: Tip, index: u64) -> Tip {
        while log.index > 0 && index <= self.log_at_election(log.term).index {
            log = self.log_at_election(log.term);
        }
        Tip { index: index.min(log.index), ..log }
    }

    pub(crate) fn starts_with(&self, log: Tip, prefix: Tip) -> bool {
        self.up_to(log, prefix.index) == prefix
    }

    /// Returns the longest common prefix of two logs.
    pub(crate) fn common_prefix(&self, mut one: Tip, mut other: Tip) -> Tip {
        while one.term != other.term {
            let newer = if one.term > other.term { &mut one } else { &mut other };
            *newer = self.log_at_election(newer.term);
        }
        one.min(other)
    }

    /// Returns the entries of a log after an index, in order.
    pub(crate) fn entries_after(&self, mut log: Tip, index: u64) -> Vec<Tip> {
        let mut entries = Vec::new();
        while log.index > index {
            entries.push(log);
            log = self.up_to(log, log.index - 1);
        }
        entries.reverse();
        entries
    }

    pub(crate) fn command(&self, entry: Tip) -> Option<&CommandHashes> {
        let log = self.leaders.get(&entry.term)?;
        log.commands.get(log.position(entry)?)
    }

    pub(crate) fn command_mut(&mut self, entry: Tip) -> Option<&mut CommandHashes> {
        let log = self.leaders.get_mut(&entry.term)?;
        let position = log.position(entry)?;
        log.commands.get_mut(position)
    }

    pub(crate) fn hash_in_notes(&self, entry: Tip) -> u64 {
        self.command(entry).map_or(0, |command| command.in_notes)
    }

    pub(crate) fn hash_in_rpcs(&self, entry: Tip) -> Option<u64> {
        self.command(entry)?.in_rpcs
    }

    /// Whether an entry can be one that the leader has added for itself: it has no command, or did not come from
    /// `Start`.
    pub(crate) fn may_be_empty_entry(&self, entry: Tip) -> bool {
        self.command(entry).is_some_and(|command| !command.is_started || command.in_notes == 0)
    }

    /// Lengthens the log of a term's leader up to the index `last`. `hash` is the command there, if that is known.
    pub(crate) fn extend(&mut self, term: u64, last: u64, hash: Option<u64>) {
        let before = self.leader_log(term).index;
        let Some(log) = self.leaders.get_mut(&term) else { return };
        // A wrong index must not fill the memory.
        if last > before + UNSENT_MAX {
            return;
        }
        for index in before + 1..=last {
            let in_notes = match hash {
                Some(hash) if index == last => hash,
                // Invent a hash that differs for each entry.
                _ => !((term << 32) ^ index),
            };
            log.commands.push(CommandHashes { in_notes, in_rpcs: None, is_started: false });
        }
    }

    /// Returns the log that the acknowledgements to a term's leader have committed, in a cluster of that many servers.
    pub(crate) fn committed(&self, term: u64, servers: usize) -> Tip {
        self.leaders.get(&term).map_or(Tip::default(), |log| self.committed_by(term, &log.acks, servers))
    }

    /// Returns the log that a term's leader would have committed with `acks`: the highest index at each follower.
    pub(crate) fn committed_by(&self, term: u64, acks: &BTreeMap<NodeId, u64>, servers: usize) -> Tip {
        let log = self.leader_log(term);
        let mut lengths = Vec::from_iter(acks.values().copied().chain([log.index]));
        lengths.sort_unstable_by_key(|index| std::cmp::Reverse(*index));
        let stored_on = |count: usize| self.up_to(log, lengths.get(count - 1).copied().unwrap_or(0));

        // A majority commits only an entry of the leader's own term. An earlier one is safe if all servers have it
        // (section 5.4.2).
        let on_majority = stored_on(servers / 2 + 1);
        if on_majority.term == term { on_majority } else { stored_on(servers) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn tip(index: u64, term: u64) -> Tip {
        Tip { term, index }
    }

    /// Figure 8: the terms 2 and 3 both continue entry 1, and term 4 continues term 2.
    fn figure() -> LabLogs {
        let mut logs = LabLogs::default();
        for (term, base) in [(1, tip(0, 0)), (2, tip(1, 1)), (3, tip(1, 1)), (4, tip(2, 2))] {
            logs.leaders.insert(term, LeaderLog::new(1, base));
            logs.extend(term, base.index + 1, None);
        }
        logs
    }

    #[test]
    fn an_entry_stands_for_the_log_before_it() {
        let logs = figure();
        assert_eq!(logs.entries_after(logs.leader_log(4), 0), [tip(1, 1), tip(2, 2), tip(3, 4)]);
        assert_eq!([logs.common_prefix(tip(3, 4), tip(2, 3)), logs.up_to(tip(3, 4), 0)], [tip(1, 1), tip(0, 0)]);
        assert_eq!(
            [tip(2, 2), tip(2, 3), tip(4, 4)].map(|other| logs.starts_with(tip(3, 4), other)),
            [true, false, false]
        );
    }

    #[test]
    fn a_majority_commits_only_an_entry_of_the_leaders_term() {
        // `acks` has the index that each follower has acknowledged, in a cluster of 5. Entry 2 is of an earlier term,
        // so it is committed only if all servers have it.
        let committed = |acks: &[u64]| {
            let mut logs = figure();
            logs.leaders.get_mut(&4).unwrap().acks = (2..).zip(acks.iter().copied()).collect();
            logs.committed(4, 5).index
        };
        assert_eq!([committed(&[2, 2]), committed(&[3, 2]), committed(&[3, 3]), committed(&[2; 4])], [0, 0, 3, 2]);
    }
}
