//! States of all keys together, numbered.

use super::index::Index;
use super::values::ValueId;
use xxhash_rust::xxh3::xxh3_64;

/// The numbered states of all keys together. With one key, a state is the number of its value.
pub(super) enum States {
    One,
    Many { rows: Vec<Vec<ValueId>>, index: Index },
}

fn hash_of(row: &[ValueId]) -> u64 {
    row.iter().fold(0, |hash: u64, value| xxh3_64(&(hash ^ u64::from(*value)).to_le_bytes()))
}

impl States {
    /// Creates the first state of `keys` keys, each with the value `first`.
    pub(super) fn new(keys: usize, first: ValueId) -> Self {
        if keys <= 1 {
            return Self::One;
        }
        let (row, mut index) = (vec![first; keys], Index::default());
        index.insert(hash_of(&row));
        Self::Many { rows: vec![row], index }
    }

    pub(super) fn value(&self, state: u32, key: u32) -> ValueId {
        match self {
            Self::One => state,
            Self::Many { rows, .. } => rows[state as usize][key as usize],
        }
    }

    pub(super) fn with(&mut self, state: u32, key: u32, value: ValueId) -> u32 {
        match self {
            Self::One => value,
            Self::Many { rows, index } => {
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

    pub(super) fn bytes(&self) -> u64 {
        match self {
            Self::One => 0,
            Self::Many { rows, index } => {
                let row = rows[0].len() * size_of::<ValueId>() + size_of::<Vec<ValueId>>();
                (rows.len() * row + index.bytes()) as u64
            }
        }
    }
}
