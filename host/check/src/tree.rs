//! All logs of the notes, as one tree.
//!
//! A node of the tree is an entry *with its whole past*: two logs share it if and only if they are equal up to it. So
//! the number of its last tree node stands for a log, and equal prefixes have equal numbers. By the Log Matching
//! property (paper, 5.3), no two tree nodes have the same index and term.
//!
//! The root is the empty log, or the *base*: a log from before the run, whose entries are unknown.

use crate::Wording;
use raftbox_abi::note::EntryKind;

/// The number of a tree node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Id(u32);

/// The empty log, or the base.
pub(super) const ROOT: Id = Id(u32::MAX);

/// A log entry, and with it a log prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) index: u64,
    pub(super) term: u64,
    pub(super) kind: EntryKind,
    /// The hash of its command.
    pub(super) hash: u64,
    /// The hash of the log up to it, by [`chain`](raftbox_abi::chain).
    pub(super) prefix: u64,
    parent: Id,
    /// The next older tree node at the same index, or the root if there is none.
    other: Id,
    /// The last change of the members up to it, or the root.
    change: Id,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tree {
    entries: Vec<Entry>,
    /// For each index after the base, the newest tree node there.
    newest: Vec<Id>,
    /// The last index and term of the base, and its hash.
    base: (u64, u64),
    base_prefix: u64,
    has_changes: bool,
    /// The words for its entries and logs.
    pub(super) wording: Wording,
}

impl Tree {
    /// The last index of the base; 0 without one.
    #[inline]
    pub(super) fn base(&self) -> u64 {
        self.base.0
    }

    /// Makes a log the base, and returns whether that was possible. All other logs must continue it.
    pub(super) fn begin_at(&mut self, last: (u64, u64), prefix: u64) -> bool {
        // Later indexes must not overflow.
        let is_possible = self.entries.is_empty() && self.base() == 0 && i64::try_from(last.0).is_ok();
        if is_possible {
            (self.base, self.base_prefix) = (last, prefix);
        }
        is_possible
    }

    /// The place of an index in a list that begins after the base.
    #[inline]
    pub(super) fn place(&self, index: u64) -> Option<usize> {
        usize::try_from(index.checked_sub(self.base() + 1)?).ok()
    }

    /// The entry of a tree node other than the root.
    #[inline]
    pub(super) fn entry(&self, id: Id) -> &Entry {
        &self.entries[id.0 as usize]
    }

    /// Whether an entry has no command for the state machine.
    pub(super) fn has_no_command(&self, id: Id) -> bool {
        let entry = self.entry(id);
        entry.kind != EntryKind::Command || entry.hash == raftbox_abi::hash(b"")
    }

    /// Whether any entry changes the members.
    pub(super) fn has_changes(&self) -> bool {
        self.has_changes
    }

    /// The last entry of a log that changes the members; the root if there is none.
    #[inline]
    pub(super) fn last_change(&self, log: Id) -> Id {
        if log == ROOT { ROOT } else { self.entry(log).change }
    }

    /// The same for the log before an entry.
    pub(super) fn change_before(&self, entry: Id) -> Id {
        self.last_change(self.entry(entry).parent)
    }

    /// The index of a tree node.
    #[inline]
    pub(super) fn index(&self, id: Id) -> u64 {
        if id == ROOT { self.base() } else { self.entry(id).index }
    }

    /// The tree nodes at an index, newest first. There is one for each term in which a leader wrote there, so there are
    /// few.
    fn at(&self, index: u64) -> impl Iterator<Item = Id> {
        let first = self.place(index).and_then(|place| self.newest.get(place)).copied();
        std::iter::successors(first, |id| Some(self.entry(*id).other).filter(|id| *id != ROOT))
    }

    /// A tree node with this index and term, other than the given one.
    pub(super) fn twin(&self, index: u64, term: u64, than: Id) -> Option<Id> {
        self.at(index).find(|id| *id != than && self.entry(*id).term == term)
    }

    /// The tree node of the log that ends with this index and term and has this hash. A hash of 0 is unknown, and fits each log.
    pub(super) fn find(&self, index: u64, term: u64, prefix: u64) -> Option<Id> {
        if (index, term, prefix) == (0, 0, 0) || index > 0 && (index, term) == self.base {
            return Some(ROOT);
        }
        self.at(index).find(|id| {
            let entry = self.entry(*id);
            entry.term == term && (prefix == 0 || entry.prefix == prefix)
        })
    }

    /// The tree node of the log `parent` with one more entry, and whether it is new.
    pub(super) fn append(&mut self, parent: Id, term: u64, kind: EntryKind, hash: u64) -> (Id, bool) {
        let index = self.index(parent) + 1;
        let known = self.at(index).find(|id| {
            let entry = self.entry(*id);
            (entry.parent, entry.term, entry.kind, entry.hash) == (parent, term, kind, hash)
        });
        if let Some(known) = known {
            return (known, false);
        }
        let before = if parent == ROOT { self.base_prefix } else { self.entry(parent).prefix };
        let prefix = raftbox_abi::chain(before, term, kind, hash);
        let id = Id(u32::try_from(self.entries.len()).expect("a run has less than 2^32 entries"));
        assert_ne!(id, ROOT, "a run has less than 2^32 entries");
        let place = self.place(index).expect("logs fit into memory");
        let other = match self.newest.get_mut(place) {
            Some(newest) => std::mem::replace(newest, id),
            None => {
                assert_eq!(place, self.newest.len(), "an entry's parent is in the tree");
                self.newest.push(id);
                ROOT
            }
        };
        let change = if kind == EntryKind::Config { id } else { self.last_change(parent) };
        self.has_changes |= change == id;
        self.entries.push(Entry { index, term, kind, hash, prefix, parent, other, change });
        (id, true)
    }

    /// Sets `log` to the log that ends with `last`. Stops as soon as the rest is equal.
    pub(super) fn spell(&self, last: Id, log: &mut Vec<Id>) {
        let len = usize::try_from(self.index(last) - self.base()).expect("logs fit into memory");
        log.resize(len, ROOT);
        let mut id = last;
        for slot in log.iter_mut().rev() {
            if *slot == id {
                break;
            }
            *slot = id;
            id = self.entry(id).parent;
        }
    }

    /// The log that ends with `last`, up to an index at most. The number of steps is the difference of their lengths.
    #[inline]
    pub(super) fn up_to(&self, last: Id, index: u64) -> Id {
        let mut id = last;
        while id != ROOT && self.entry(id).index > index {
            id = self.entry(id).parent;
        }
        id
    }

    /// Whether the log that ends with `last` begins with the log that ends with `prefix`.
    #[inline]
    pub(super) fn holds(&self, last: Id, prefix: Id) -> bool {
        self.up_to(last, self.index(prefix)) == prefix
    }

    /// The last index up to which two logs are equal.
    pub(super) fn common(&self, one: Id, other: Id) -> u64 {
        let (mut one, mut other) = (self.up_to(one, self.index(other)), self.up_to(other, self.index(one)));
        while one != other {
            (one, other) = (self.entry(one).parent, self.entry(other).parent);
        }
        self.index(one)
    }

    /// The index and the term with which a log ends.
    pub(super) fn end(&self, id: Id) -> (u64, u64) {
        if id == ROOT { self.base } else { (self.entry(id).index, self.entry(id).term) }
    }

    /// The last entry of a log, as text.
    pub(super) fn name(&self, id: Id) -> String {
        let (index, term) = self.end(id);
        self.wording.entry(index, term)
    }

    /// A log, as text.
    pub(super) fn log_name(&self, id: Id) -> String {
        if self.index(id) == 0 { "an empty log".to_owned() } else { format!("a log up to {}", self.name(id)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(tree: &mut Tree, terms: &[u64]) -> Id {
        terms.iter().fold(ROOT, |parent, term| tree.append(parent, *term, EntryKind::Command, 100 + *term).0)
    }

    #[test]
    fn equal_logs_are_one_tree_node() {
        let mut tree = Tree::default();
        let (one, two) = (log(&mut tree, &[1, 1, 2]), log(&mut tree, &[1, 1, 2]));
        assert_eq!(one, two);
        assert_eq!(tree.entries.len(), 3);
        assert_eq!(tree.name(one), "3@2");
    }

    #[test]
    fn a_twin_has_the_same_index_and_term_and_another_past() {
        let mut tree = Tree::default();
        let one = log(&mut tree, &[1, 1, 3]);
        let two = log(&mut tree, &[1, 2, 3]);
        assert_ne!(one, two);
        assert_eq!(tree.twin(3, 3, two), Some(one));
        assert_eq!(tree.twin(2, 2, one), log(&mut tree, &[1, 2]).into());
        assert_eq!(tree.twin(3, 4, one), None);
    }

    #[test]
    fn a_log_is_found_by_its_end_and_its_hash_and_spelled_out() {
        let mut tree = Tree::default();
        let short = log(&mut tree, &[1, 1]);
        let long = log(&mut tree, &[1, 1, 2, 2]);
        let fork = log(&mut tree, &[1, 3]);
        let prefix = tree.entry(long).prefix;
        assert_eq!(tree.find(4, 2, prefix), Some(long));
        assert_eq!(tree.find(4, 2, prefix + 1), None);
        assert_eq!(tree.find(0, 0, 0), Some(ROOT));
        assert_eq!(tree.find(9, 2, prefix), None);
        let mut spelled = Vec::new();
        for (last, terms) in [(long, &[1, 1, 2, 2][..]), (fork, &[1, 3]), (short, &[1, 1]), (ROOT, &[])] {
            tree.spell(last, &mut spelled);
            let found: Vec<_> = spelled.iter().map(|id| tree.entry(*id).term).collect();
            assert_eq!(found, terms);
        }
    }

    #[test]
    fn a_log_holds_its_prefixes_and_no_others() {
        let mut tree = Tree::default();
        let long = log(&mut tree, &[1, 1, 2, 2]);
        let (short, fork) = (log(&mut tree, &[1, 1]), log(&mut tree, &[1, 3]));
        assert!(tree.holds(long, short) && tree.holds(long, long) && tree.holds(long, ROOT));
        assert!(!tree.holds(long, fork) && !tree.holds(short, long));
    }
}
