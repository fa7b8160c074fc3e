//! Finds a key in a map of Go or Rust, with about as many reads as the program needs for that.
//!
//! `why` repeats a lookup at each change of its map, so a lookup must not read all entries. Instead it *searches*: it
//! hashes the key as the program would, or descends the tree. The debugger runs no code of the program, so it can only
//! search for integers, strings and bytes, and only with the hash functions of the standard libraries.
//!
//! A wrong hash function would miss keys that exist. So each type of map first has a *trial*, in which a search must
//! find some known entries. If it does not, as with another hasher, each lookup in that type reads all entries.

use super::{ENTRIES_MAX, Missing, Place, ReadResult, Reader, Scalar, Shape, go_maps, rust_maps};
use crate::code::Language;
use crate::dwarf::types::Layout;
use std::sync::PoisonError;

/// A trial searches for this many entries. A smaller map is read whole.
const TRIAL_ENTRIES: u64 = 32;

/// The key and the value of an entry.
pub(crate) type Entry = (Place, Place);

/// The type of the keys of a map that can be searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyType {
    Integer { size: usize },
    String,
    Bytes,
}

/// The key of a search.
pub(super) struct Key<'a> {
    pub(super) scalar: &'a Scalar,
    pub(super) of_type: KeyType,
    /// Its content, as the program would store it.
    pub(super) bytes: Vec<u8>,
}

impl<'a> Key<'a> {
    /// Returns `None` if the scalar is no value of such a type.
    fn new(scalar: &'a Scalar, of_type: KeyType) -> Option<Self> {
        let bytes = match (scalar, of_type) {
            (Scalar::Integer(number), KeyType::Integer { size }) => number.to_le_bytes().get(..size)?.to_vec(),
            (Scalar::Text(text), KeyType::String | KeyType::Bytes) => text.clone(),
            _ => return None,
        };
        Some(Self { scalar, of_type, bytes })
    }
}

impl Reader<'_> {
    /// Returns the entries of a place with the shape of a map, in the order of their storage.
    pub(crate) fn entries(&self, map: &Place) -> ReadResult<Vec<Entry>> {
        match self.shape(map)? {
            Shape::Map(..=ENTRIES_MAX) => self.first_entries(map, ENTRIES_MAX),
            _ => Err(Missing::TooLarge),
        }
    }

    /// Stops reading soon after it has `wanted` entries.
    fn first_entries(&self, map: &Place, wanted: u64) -> ReadResult<Vec<Entry>> {
        match self.image.language() {
            Language::Go => go_maps::first_entries(self, map, wanted),
            Language::Rust => rust_maps::first_entries(self, map, wanted),
        }
    }

    /// Returns the value of a key in a map with `len` entries, or `None` if the caller must compare all entries.
    pub(crate) fn try_search(&self, map: &Place, len: u64, key: &Scalar) -> Option<ReadResult<Place>> {
        if len < TRIAL_ENTRIES {
            return None;
        }
        let mut trials = self.image.map_trials.lock().unwrap_or_else(PoisonError::into_inner);
        let key_type = (*trials.entry(map.of_type.id).or_insert_with(|| self.run_trial(map)))?;
        Some(self.search(map, &Key::new(key, key_type)?))
    }

    fn search(&self, map: &Place, key: &Key<'_>) -> ReadResult<Place> {
        match self.image.language() {
            Language::Go => go_maps::search(self, map, key),
            Language::Rust => rust_maps::search(self, map, key),
        }
    }

    /// Returns the type of the keys of a map, if a search finds each of its first entries.
    fn run_trial(&self, map: &Place) -> Option<KeyType> {
        let entries = self.first_entries(map, TRIAL_ENTRIES).ok()?;
        let key_type = self.key_type(&entries.first()?.0)?;
        for (key, value) in &entries {
            let found = self.search(map, &Key::new(&self.scalar(key).ok()?, key_type)?).ok()?;
            if found.address() != value.address() {
                return None;
            }
        }
        Some(key_type)
    }

    /// A struct such as `Sequence(u32)` has none. Its own hash or order could differ only for keys outside the trial.
    fn key_type(&self, key: &Place) -> Option<KeyType> {
        match self.content(key).ok()? {
            (_, Shape::Text(_)) => Some(KeyType::String),
            (_, Shape::List(list)) if list.has_bytes() => Some(KeyType::Bytes),
            (content, _) if matches!(content.of_type.layout, Layout::Signed | Layout::Unsigned) => {
                Some(KeyType::Integer { size: content.of_type.size.try_into().ok()? })
            }
            _ => None,
        }
    }
}
