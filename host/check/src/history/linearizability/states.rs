//! Interns the states of a store with several keys, so that the search for a sequential order can treat a state as one
//! number.
//!
//! ```text
//! two keys, and the IDs of their values      state
//! [0, 0]    at first                         0
//! [5, 0]    after a write to key 0           1
//! [0, 0]    after its delete                 0 again
//! ```

use super::index::Index;
use super::values::ValueId;
use xxhash_rust::xxh3::xxh3_64;

/// All states of the store that a search has met.
pub(super) enum States {
    /// With one key, a state is the ID of its value, and nothing is stored.
    OneKey,
    /// A state is an index into `rows`. Each row has one value for each key.
    ManyKeys { rows: Vec<Vec<ValueId>>, index: Index },
}

fn hash_of(row: &[ValueId]) -> u64 {
    row.iter().fold(0, |hash: u64, value| xxh3_64(&(hash ^ u64::from(*value)).to_le_bytes()))
}

impl States {
    /// Creates the first state, in which each key has the value `initial`.
    pub(super) fn new(key_count: usize, initial: ValueId) -> Self {
        if key_count <= 1 {
            return Self::OneKey;
        }
        let row = vec![initial; key_count];
        let mut index = Index::default();
        index.insert(hash_of(&row));
        Self::ManyKeys { rows: vec![row], index }
    }

    pub(super) fn value(&self, state: u32, key: u32) -> ValueId {
        match self {
            Self::OneKey => state,
            Self::ManyKeys { rows, .. } => rows[state as usize][key as usize],
        }
    }

    /// Returns the state that differs from `state` only in the value of one key.
    pub(super) fn with_value(&mut self, state: u32, key: u32, value: ValueId) -> u32 {
        match self {
            Self::OneKey => value,
            Self::ManyKeys { rows, index } => {
                let mut row = rows[state as usize].clone();
                row[key as usize] = value;
                let hash = hash_of(&row);
                index.find(hash, &|other| rows[other] == row).unwrap_or_else(|| {
                    rows.push(row);
                    index.insert(hash)
                })
            }
        }
    }

    /// The memory of the states, which counts towards the limit of the search.
    pub(super) fn bytes(&self) -> u64 {
        match self {
            Self::OneKey => 0,
            Self::ManyKeys { rows, index } => {
                let row_bytes = rows[0].len() * size_of::<ValueId>() + size_of::<Vec<ValueId>>();
                (rows.len() * row_bytes + index.bytes()) as u64
            }
        }
    }
}
