//! All logs of a cluster. The leader of a term continues one log with entries of that term. So an index and a term name a whole log.

use raftbox_event::NodeId;
use std::collections::BTreeMap;
use std::fmt;

/// The most entries that a leader can have without having sent them.
pub(crate) const UNSENT_MAX: u64 = 100_000;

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

/// The command of an entry.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Command {
    /// Its hash in notes, which never changes.
    pub(crate) noted: u64,
    /// Its hash in the first RPC that had it.
    pub(crate) sent: Option<u64>,
    /// Whether `Start` has returned its index.
    pub(crate) is_started: bool,
}

/// A term with a leader.
#[derive(Clone, Debug)]
pub(crate) struct Reign {
    pub(crate) leader: NodeId,
    /// The leader's log at its election.
    pub(crate) base: Tip,
    /// The commands after that.
    pub(crate) commands: Vec<Command>,
    /// The highest index that each follower has acknowledged.
    pub(crate) acks: BTreeMap<NodeId, u64>,
}

impl Reign {
    /// Returns the place of an entry among the commands.
    fn place_of(&self, entry: Tip) -> Option<usize> {
        entry.index.checked_sub(self.base.index + 1)?.try_into().ok()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Logs {
    pub(crate) reigns: BTreeMap<u64, Reign>,
}

impl Logs {
    /// Returns the log of a term's leader.
    pub(crate) fn of(&self, term: u64) -> Tip {
        match self.reigns.get(&term) {
            Some(Reign { base, commands, .. }) if commands.is_empty() => *base,
            Some(Reign { base, commands, .. }) => Tip { term, index: base.index + commands.len() as u64 },
            None => Tip::default(),
        }
    }

    fn base(&self, tip: Tip) -> Tip {
        self.reigns.get(&tip.term).map_or(Tip::default(), |reign| reign.base)
    }

    /// Returns a log up to an index at most.
    pub(crate) fn up_to(&self, mut tip: Tip, index: u64) -> Tip {
        while tip.index > 0 && index <= self.base(tip).index {
            tip = self.base(tip);
        }
        Tip { index: index.min(tip.index), ..tip }
    }

    /// Whether a log begins with another one.
    pub(crate) fn holds(&self, tip: Tip, other: Tip) -> bool {
        self.up_to(tip, other.index) == other
    }

    /// Returns the longest log with which both begin.
    pub(crate) fn common(&self, mut one: Tip, mut other: Tip) -> Tip {
        while one.term != other.term {
            (one, other) = (self.base(one.max(other)), one.min(other));
        }
        one.min(other)
    }

    /// Returns the entries of a log after an index, in order.
    pub(crate) fn after(&self, mut tip: Tip, index: u64) -> Vec<Tip> {
        let mut entries = Vec::new();
        while tip.index > index {
            entries.push(tip);
            tip = self.up_to(tip, tip.index - 1);
        }
        entries.reverse();
        entries
    }

    pub(crate) fn command(&mut self, entry: Tip) -> Option<&mut Command> {
        let reign = self.reigns.get_mut(&entry.term)?;
        reign.place_of(entry).and_then(|place| reign.commands.get_mut(place))
    }

    /// Whether an entry can be one that the leader has added for itself: it has no command, or did not come from `Start`.
    pub(crate) fn is_empty_entry(&self, entry: Tip) -> bool {
        let command = |reign: &Reign| reign.commands.get(reign.place_of(entry)?).copied();
        self.reigns.get(&entry.term).and_then(command).is_some_and(|one| !one.is_started || one.noted == 0)
    }

    /// Lengthens the log of a term's leader up to an index. `hash` is the command there, if that is known.
    pub(crate) fn extend(&mut self, term: u64, index: u64, hash: Option<u64>) {
        let last = self.of(term).index;
        if let Some(reign) = self.reigns.get_mut(&term).filter(|_| index <= last + UNSENT_MAX) {
            let noted = |own: u64| hash.filter(|_| own == index).unwrap_or(!(term << 32 ^ own));
            reign.commands.extend((last + 1..=index).map(|own| Command {
                noted: noted(own),
                sent: None,
                is_started: false,
            }));
        }
    }

    /// Returns the log that the acknowledgements to a term's leader have committed (paper, 5.4.2). An entry of an earlier term needs
    /// all servers.
    pub(crate) fn committed(&self, term: u64, servers: usize) -> Tip {
        self.reigns.get(&term).map_or(Tip::default(), |reign| self.committed_by(term, &reign.acks, servers))
    }

    /// Does the same for other acknowledgements.
    pub(crate) fn committed_by(&self, term: u64, acks: &BTreeMap<NodeId, u64>, servers: usize) -> Tip {
        let own = self.of(term);
        let mut copies = Vec::from_iter(acks.values().copied().chain([own.index]));
        copies.sort_unstable_by_key(|index| std::cmp::Reverse(*index));
        let on = |count: usize| self.up_to(own, copies.get(count - 1).copied().unwrap_or(0));
        Some(on(servers / 2 + 1)).filter(|tip| tip.term == term).unwrap_or_else(|| on(servers))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn tip(index: u64, term: u64) -> Tip {
        Tip { term, index }
    }

    /// Figure 8: the terms 2 and 3 both continue entry 1, and term 4 continues term 2.
    fn figure() -> Logs {
        let mut logs = Logs::default();
        for (term, base) in [(1, tip(0, 0)), (2, tip(1, 1)), (3, tip(1, 1)), (4, tip(2, 2))] {
            logs.reigns.insert(term, Reign { leader: 1, base, commands: Vec::new(), acks: BTreeMap::new() });
            logs.extend(term, base.index + 1, None);
        }
        logs
    }

    #[test]
    fn an_entry_stands_for_the_log_before_it() {
        let logs = figure();
        assert_eq!(logs.after(logs.of(4), 0), [tip(1, 1), tip(2, 2), tip(3, 4)]);
        assert_eq!([logs.common(tip(3, 4), tip(2, 3)), logs.up_to(tip(3, 4), 0)], [tip(1, 1), tip(0, 0)]);
        assert_eq!([tip(2, 2), tip(2, 3), tip(4, 4)].map(|other| logs.holds(tip(3, 4), other)), [true, false, false]);
    }

    #[test]
    fn a_majority_commits_only_an_entry_of_the_leaders_term() {
        let committed = |acks: &[u64]| {
            let mut logs = figure();
            logs.reigns.get_mut(&4).unwrap().acks = (2..).zip(acks.iter().copied()).collect();
            logs.committed(4, 5).index
        };
        assert_eq!([committed(&[2, 2]), committed(&[3, 2]), committed(&[3, 3]), committed(&[2; 4])], [0, 0, 3, 2]);
    }
}
