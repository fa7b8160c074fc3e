//! The states that a search has visited. It tries each state once.
//!
//! `search` builds a sequential order of concurrent operations, and goes back when no operation fits. Many orders lead
//! to the same state: the same operations are done ([`DoneSet`]), with the same effect ([`Situation`]). After each
//! step, the search asks [`VisitedStates`] whether its state is new.
//!
//! These states take much memory, so they are stored in a short form. The operations are numbered in the order of their
//! requests, and are done in roughly that order. So their bitset begins with ones and ends with zeros, and only the
//! window of words between those is stored:
//!
//! ```text
//! Of 320 operations, 0 to 129 and 131 are done.
//!
//! word          0          1          2          3          4
//! operations    0..64      64..128    128..192   192..256   256..320
//! bits          all 1      all 1      0b1011     0          0
//!
//! stored: 2 full words, and the window [0b1011]
//! ```

use super::index::Index;
use xxhash_rust::xxh3::xxh3_64;

const WORD_BITS: usize = u64::BITS as usize;

/// The operations that the search has put into its order, or has passed because they need no position there.
pub(super) struct DoneSet {
    /// One bit for each operation.
    words: Vec<u64>,
    /// The XOR of the hashes of its operations. It does not depend on their order, and is cheap to update.
    hash: u64,
    /// The number of words at the start that have only ones.
    full_words: usize,
    /// The number of words up to the last one that is not 0.
    used_words: usize,
}

impl DoneSet {
    pub(super) fn new(operation_count: usize) -> Self {
        Self { words: vec![0; operation_count.div_ceil(WORD_BITS)], hash: 0, full_words: 0, used_words: 0 }
    }

    pub(super) fn contains(&self, op: usize) -> bool {
        (self.words[op / WORD_BITS] >> (op % WORD_BITS)) & 1 == 1
    }

    /// Adds an operation, or removes it if the set has it.
    pub(super) fn toggle(&mut self, op: usize) {
        let word_index = op / WORD_BITS;
        self.words[word_index] ^= 1 << (op % WORD_BITS);
        self.hash ^= xxh3_64(&(op as u64).to_le_bytes());

        // At each end, widen the window to include the changed word, and then narrow it as far as possible.
        self.used_words = self.used_words.max(word_index + 1);
        while self.used_words > 0 && self.words[self.used_words - 1] == 0 {
            self.used_words -= 1;
        }
        self.full_words = self.full_words.min(word_index);
        while self.words.get(self.full_words) == Some(&u64::MAX) {
            self.full_words += 1;
        }
    }

    /// The words between the full ones at the start and the empty ones at the end.
    fn window(&self) -> &[u64] {
        &self.words[self.full_words..self.used_words.max(self.full_words)]
    }
}

/// The part of a visited state besides the operations that are done.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Situation {
    /// A number that stands for the values of the keys.
    pub(super) store: u32,
    /// Whether the last operation is a write that still waits for an operation that reads it.
    pub(super) has_unread_write: bool,
    /// Identifies the last remaining write that may count as overwritten already. It is 0 if there is none.
    pub(super) last_overwritable: u32,
}

impl Situation {
    /// Returns the hash of the whole state.
    fn hash_with(self, done: &DoneSet) -> u64 {
        let store_and_flag = (u64::from(self.store) << 1) | u64::from(self.has_unread_write);
        let partial = xxh3_64(&(done.hash ^ store_and_flag).to_le_bytes());
        xxh3_64(&(partial ^ u64::from(self.last_overwritable)).to_le_bytes())
    }
}

/// A state in its short form.
#[derive(Clone, Copy)]
struct VisitedState {
    situation: Situation,
    full_words: u32,
    /// The offset of its window in [`VisitedStates::windows`].
    window_start: u32,
    window_len: u32,
}

/// A set of states that only grows.
#[derive(Default)]
pub(super) struct VisitedStates {
    /// Finds an element of `states` by its hash.
    index: Index,
    states: Vec<VisitedState>,
    /// The windows of all states, one after the other.
    windows: Vec<u64>,
}

impl VisitedStates {
    /// Stores a state. Returns whether it is new.
    pub(super) fn insert(&mut self, done: &DoneSet, situation: Situation) -> bool {
        let window = done.window();
        let hash = situation.hash_with(done);

        // Compare whole states: a collision of hashes must not hide an order.
        let is_same = |number: usize| {
            let visited = &self.states[number];
            visited.situation == situation
                && visited.full_words as usize == done.full_words
                && self.window(visited) == window
        };
        if self.index.find(hash, &is_same).is_some() {
            return false;
        }

        let to_u32 = |count: usize| u32::try_from(count).expect("what is remembered is bounded");
        let state = VisitedState {
            situation,
            full_words: to_u32(done.full_words),
            window_start: to_u32(self.windows.len()),
            window_len: to_u32(window.len()),
        };
        self.windows.extend_from_slice(window);
        self.states.push(state);
        self.index.insert(hash);
        true
    }

    fn window(&self, state: &VisitedState) -> &[u64] {
        let start = state.window_start as usize;
        &self.windows[start..start + state.window_len as usize]
    }

    /// The number of states.
    pub(super) fn len(&self) -> usize {
        self.index.len()
    }

    /// The allocated memory, which counts towards the limit of the search.
    pub(super) fn bytes(&self) -> u64 {
        let window_bytes = self.windows.capacity() * size_of::<u64>();
        let state_bytes = self.states.capacity() * size_of::<VisitedState>();
        (self.index.bytes() + window_bytes + state_bytes) as u64
    }
}
