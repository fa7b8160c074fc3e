//! The states that a search has visited. It tries each state once.

use super::index::Index;
use xxhash_rust::xxh3::xxh3_64;

/// The set of operations that the search has placed.
pub(super) struct Done {
    words: Vec<u64>,
    hash: u64,
    /// The number of full words at the start.
    full: usize,
    /// One more than the last word that may be non-empty.
    end: usize,
}

impl Done {
    pub(super) fn new(operations: usize) -> Self {
        Self { words: vec![0; operations.div_ceil(64)], hash: 0, full: 0, end: 0 }
    }

    pub(super) fn has(&self, op: usize) -> bool {
        self.words[op / 64] >> (op % 64) & 1 == 1
    }

    pub(super) fn flip(&mut self, op: usize) {
        let place = op / 64;
        self.words[place] ^= 1 << (op % 64);
        self.hash ^= xxh3_64(&(op as u64).to_le_bytes());
        self.end = self.end.max(place + 1);
        while self.end > 0 && self.words[self.end - 1] == 0 {
            self.end -= 1;
        }
        self.full = self.full.min(place);
        while self.words.get(self.full).is_some_and(|word| *word == u64::MAX) {
            self.full += 1;
        }
    }

    /// The words between the full ones at the start and the empty ones at the end.
    fn middle(&self) -> (usize, &[u64]) {
        (self.full, &self.words[self.full..self.end.max(self.full)])
    }
}

/// The part of a search state besides the placed operations.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Situation {
    pub(super) state: u32,
    /// Whether the last operation changed the key, and no operation has read it since.
    pub(super) unseen: bool,
    /// One more than the last operation that may have been overwritten; 0 if there is none.
    pub(super) covered: u32,
}

/// A visited state.
#[derive(Clone, Copy)]
struct Place {
    situation: Situation,
    full: u32,
    start: u32,
    len: u32,
}

/// All visited states.
#[derive(Default)]
pub(super) struct Places {
    index: Index,
    places: Vec<Place>,
    words: Vec<u64>,
}

impl Places {
    /// Stores a state. Returns whether it is new.
    pub(super) fn insert(&mut self, done: &Done, situation: Situation) -> bool {
        let (full, middle) = done.middle();
        let Situation { state, unseen, covered } = situation;
        let rest = [u64::from(state) << 1 | u64::from(unseen), u64::from(covered)];
        let hash = rest.iter().fold(done.hash, |hash, word| xxh3_64(&(hash ^ word).to_le_bytes()));
        let same = |place: usize| {
            let Place { situation: held, full: before, start, len } = self.places[place];
            let (start, len) = (start as usize, len as usize);
            (situation, full) == (held, before as usize) && self.words[start..start + len] == *middle
        };
        if self.index.find(hash, &same).is_some() {
            return false;
        }
        let count = |count: usize| u32::try_from(count).expect("what is remembered is bounded");
        let (start, len) = (count(self.words.len()), count(middle.len()));
        self.words.extend_from_slice(middle);
        self.places.push(Place { situation, full: count(full), start, len });
        self.index.insert(hash);
        true
    }

    /// The number of states.
    pub(super) fn len(&self) -> usize {
        self.index.len()
    }

    /// Their size in bytes.
    pub(super) fn bytes(&self) -> u64 {
        (self.index.bytes() + self.words.capacity() * 8 + self.places.capacity() * size_of::<Place>()) as u64
    }
}
