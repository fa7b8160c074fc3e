//! All logs that the nodes of a Raft group have had in a run, as one tree. The model adds to it, and the rules read it.
//!
//! An entry of the tree is a log entry with its whole past: two logs share it if and only if they are equal up to it.
//! So the ID of its last entry stands for a log, and equal logs have equal IDs. `3@2` means index 3 and term 2:
//!
//! ```text
//! root ── 1@1 ─┬─ 2@1 ── 3@2      the log of S1 and S2 is the ID of this 3@2
//!              └─ 2@2 ── 3@2      the log of S3 has another ID, because its entry 2 differs
//! ```
//!
//! These two entries 3@2 violate Log Matching (paper, 5.3). In a correct run, index and term identify an entry.
//!
//! The root is the empty log, or the *base*: a log from before the run, whose entries are unknown. The tree only grows.

use crate::Wording;
use raftbox_abi::note::EntryKind;

/// The number of an entry in the tree. It also stands for the log that ends with that entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EntryId(u32);

/// The empty log, or the base.
pub(super) const ROOT: EntryId = EntryId(u32::MAX);

/// The hash of a log whose source does not know it.
pub(super) const UNKNOWN_HASH: u64 = 0;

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
    parent: EntryId,
    /// The next older entry with the same index, or the root. These links form one list for each index.
    older_at_index: EntryId,
    /// The last entry up to this one that changes the members, or the root.
    last_config: EntryId,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tree {
    entries: Vec<Entry>,
    /// For each index after the base, the newest entry there: the head of that index's list.
    newest: Vec<EntryId>,
    /// The index and the term of the base's last entry.
    base: (u64, u64),
    base_hash: u64,
    has_config_entries: bool,
    /// Formats the names of entries for messages.
    pub(super) wording: Wording,
}

impl Tree {
    /// The last index of the base; 0 without one.
    #[inline]
    pub(super) fn base(&self) -> u64 {
        self.base.0
    }

    /// Whether an index is that of an entry from before the run.
    #[inline]
    pub(super) fn is_in_base(&self, index: u64) -> bool {
        (1..=self.base()).contains(&index)
    }

    /// Makes the log with this last index and term the base, which all other logs must continue. Returns whether that
    /// was possible.
    pub(super) fn try_set_base(&mut self, last: (u64, u64), log_hash: u64) -> bool {
        let (last_index, _) = last;
        let is_empty = self.entries.is_empty() && self.base() == 0;
        let later_indexes_may_overflow = i64::try_from(last_index).is_err();
        if !is_empty || later_indexes_may_overflow {
            return false;
        }

        self.base = last;
        self.base_hash = log_hash;
        true
    }

    /// The position of an index in a list that begins after the base.
    #[inline]
    pub(super) fn offset_of(&self, index: u64) -> Option<usize> {
        usize::try_from(index.checked_sub(self.base() + 1)?).ok()
    }

    /// The entry with an ID. Panics for the root.
    #[inline]
    pub(super) fn entry(&self, id: EntryId) -> &Entry {
        &self.entries[id.0 as usize]
    }

    /// Whether an entry has no command for the state machine.
    pub(super) fn has_no_command(&self, id: EntryId) -> bool {
        let entry = self.entry(id);
        entry.kind != EntryKind::Command || entry.hash == raftbox_abi::hash(b"")
    }

    /// Whether any entry changes the members.
    pub(super) fn has_config_entries(&self) -> bool {
        self.has_config_entries
    }

    /// The last entry of a log that changes the members; the root if there is none.
    #[inline]
    pub(super) fn last_config_entry(&self, log: EntryId) -> EntryId {
        if log == ROOT { ROOT } else { self.entry(log).last_config }
    }

    /// The last entry before this one that changes the members; the root if there is none.
    pub(super) fn config_entry_before(&self, entry: EntryId) -> EntryId {
        self.last_config_entry(self.entry(entry).parent)
    }

    /// The index of an entry, which is the last index of its log.
    #[inline]
    pub(super) fn index(&self, id: EntryId) -> u64 {
        if id == ROOT { self.base() } else { self.entry(id).index }
    }

    /// The entries at an index, newest first. There are few: one for each term in which a leader wrote there.
    fn entries_at(&self, index: u64) -> impl Iterator<Item = EntryId> {
        let newest = self.offset_of(index).and_then(|offset| self.newest.get(offset)).copied();
        std::iter::successors(newest, |id| match self.entry(*id).older_at_index {
            ROOT => None,
            older => Some(older),
        })
    }

    /// An entry with this index and term, other than `excluded`. Pass the root to exclude none.
    pub(super) fn find_other_entry(&self, index: u64, term: u64, excluded: EntryId) -> Option<EntryId> {
        self.entries_at(index).find(|id| *id != excluded && self.entry(*id).term == term)
    }

    /// The log that ends with this index and term, and has this hash. [`UNKNOWN_HASH`] fits each log.
    pub(super) fn find(&self, index: u64, term: u64, log_hash: u64) -> Option<EntryId> {
        let is_empty_log = index == 0 && term == 0 && log_hash == 0;
        let is_base = index > 0 && (index, term) == self.base;
        if is_empty_log || is_base {
            return Some(ROOT);
        }

        self.entries_at(index).find(|id| {
            let entry = self.entry(*id);
            entry.term == term && (log_hash == UNKNOWN_HASH || entry.prefix == log_hash)
        })
    }

    /// Returns the log `parent` with one more entry, and whether that log is new to the tree.
    pub(super) fn append(&mut self, parent: EntryId, term: u64, kind: EntryKind, hash: u64) -> (EntryId, bool) {
        // A follower usually appends an entry that its leader has put into the tree already.
        let index = self.index(parent) + 1;
        let existing = self.entries_at(index).find(|id| {
            let entry = self.entry(*id);
            (entry.parent, entry.term, entry.kind, entry.hash) == (parent, term, kind, hash)
        });
        if let Some(existing) = existing {
            return (existing, false);
        }

        let parent_hash = if parent == ROOT { self.base_hash } else { self.entry(parent).prefix };
        let prefix = raftbox_abi::chain(parent_hash, term, kind, hash);
        let id = EntryId(u32::try_from(self.entries.len()).expect("a run has less than 2^32 entries"));
        assert_ne!(id, ROOT, "a run has less than 2^32 entries");

        // The new entry becomes the head of the list of its index.
        let offset = self.offset_of(index).expect("logs fit into memory");
        let older_at_index = match self.newest.get_mut(offset) {
            Some(newest) => std::mem::replace(newest, id),
            None => {
                assert_eq!(offset, self.newest.len(), "an entry's parent is in the tree");
                self.newest.push(id);
                ROOT
            }
        };

        let last_config = if kind == EntryKind::Config { id } else { self.last_config_entry(parent) };
        self.has_config_entries |= kind == EntryKind::Config;
        self.entries.push(Entry { index, term, kind, hash, prefix, parent, older_at_index, last_config });
        (id, true)
    }

    /// Sets `log` to the entries after the base of the log that ends with `last`.
    pub(super) fn list_entries(&self, last: EntryId, log: &mut Vec<EntryId>) {
        let len = usize::try_from(self.index(last) - self.base()).expect("logs fit into memory");
        log.resize(len, ROOT);

        // Fill it from the end. If the old content has the right entry, it has all earlier ones too.
        let mut id = last;
        for slot in log.iter_mut().rev() {
            if *slot == id {
                break;
            }
            *slot = id;
            id = self.entry(id).parent;
        }
    }

    /// The log that ends with `last`, without its entries after an index. This takes one step for each of those.
    #[inline]
    pub(super) fn prefix_up_to(&self, last: EntryId, index: u64) -> EntryId {
        let mut id = last;
        while id != ROOT && self.entry(id).index > index {
            id = self.entry(id).parent;
        }
        id
    }

    /// Whether the log that ends with `last` begins with the log that ends with `prefix`.
    #[inline]
    pub(super) fn starts_with(&self, last: EntryId, prefix: EntryId) -> bool {
        self.prefix_up_to(last, self.index(prefix)) == prefix
    }

    /// The last index up to which two logs are equal.
    pub(super) fn last_common_index(&self, first: EntryId, second: EntryId) -> u64 {
        // Cut both to the same length, and then walk towards the root until they meet.
        let mut first_prefix = self.prefix_up_to(first, self.index(second));
        let mut second_prefix = self.prefix_up_to(second, self.index(first));
        while first_prefix != second_prefix {
            first_prefix = self.entry(first_prefix).parent;
            second_prefix = self.entry(second_prefix).parent;
        }
        self.index(first_prefix)
    }

    /// The index and the term with which a log ends.
    pub(super) fn index_and_term(&self, id: EntryId) -> (u64, u64) {
        if id == ROOT { self.base } else { (self.entry(id).index, self.entry(id).term) }
    }

    /// An entry as text, such as "3@2".
    pub(super) fn entry_name(&self, id: EntryId) -> String {
        let (index, term) = self.index_and_term(id);
        self.wording.entry_name(index, term)
    }

    /// A log, as text.
    pub(super) fn log_name(&self, id: EntryId) -> String {
        if self.index(id) == 0 { "an empty log".to_owned() } else { format!("a log up to {}", self.entry_name(id)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds the log whose entries have these terms, and returns its ID. Entries of one term have the same command.
    fn log(tree: &mut Tree, terms: &[u64]) -> EntryId {
        terms.iter().fold(ROOT, |parent, term| tree.append(parent, *term, EntryKind::Command, 100 + *term).0)
    }

    #[test]
    fn equal_logs_are_one_tree_node() {
        let mut tree = Tree::default();
        let (one, two) = (log(&mut tree, &[1, 1, 2]), log(&mut tree, &[1, 1, 2]));
        assert_eq!(one, two);
        assert_eq!(tree.entries.len(), 3);
        assert_eq!(tree.entry_name(one), "3@2");
    }

    #[test]
    fn a_twin_has_the_same_index_and_term_and_another_past() {
        let mut tree = Tree::default();
        let one = log(&mut tree, &[1, 1, 3]);
        let two = log(&mut tree, &[1, 2, 3]);
        assert_ne!(one, two);
        assert_eq!(tree.find_other_entry(3, 3, two), Some(one));
        assert_eq!(tree.find_other_entry(2, 2, one), log(&mut tree, &[1, 2]).into());
        assert_eq!(tree.find_other_entry(3, 4, one), None);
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
            tree.list_entries(last, &mut spelled);
            let found: Vec<_> = spelled.iter().map(|id| tree.entry(*id).term).collect();
            assert_eq!(found, terms);
        }
    }

    #[test]
    fn a_log_holds_its_prefixes_and_no_others() {
        let mut tree = Tree::default();
        let long = log(&mut tree, &[1, 1, 2, 2]);
        let (short, fork) = (log(&mut tree, &[1, 1]), log(&mut tree, &[1, 3]));
        assert!(tree.starts_with(long, short) && tree.starts_with(long, long) && tree.starts_with(long, ROOT));
        assert!(!tree.starts_with(long, fork) && !tree.starts_with(short, long));
    }
}
