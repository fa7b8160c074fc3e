//! A hash table with numbers as its keys, for the lookups that the interrupter makes at each use of a lock.
//!
//! raftbox forbids `HashMap`, because its order of iteration would make runs differ, and a `BTreeMap` is too slow here.
//! This table gives its keys only in sorted order, so no hash order reaches a run.

use hashbrown::HashTable;

/// Values by numbers.
#[derive(Debug)]
pub(super) struct Table<V>(HashTable<(u128, V)>);

impl<V> Default for Table<V> {
    fn default() -> Self {
        Self(HashTable::new())
    }
}

fn hash(key: u128) -> u64 {
    xxhash_rust::xxh3::xxh3_64(&key.to_le_bytes())
}

impl<V> Table<V> {
    pub(super) fn get(&self, key: impl Into<u128>) -> Option<&V> {
        let key = key.into();
        self.0.find(hash(key), |(stored, _)| *stored == key).map(|(_, value)| value)
    }

    pub(super) fn get_mut(&mut self, key: impl Into<u128>) -> Option<&mut V> {
        let key = key.into();
        self.0.find_mut(hash(key), |(stored, _)| *stored == key).map(|(_, value)| value)
    }

    /// Returns the value of a key, which `new` makes if there is none.
    pub(super) fn or_insert(&mut self, key: impl Into<u128>, new: impl FnOnce() -> V) -> &mut V {
        let key = key.into();
        let entry = self.0.entry(hash(key), |(stored, _)| *stored == key, |(stored, _)| hash(*stored));
        &mut entry.or_insert_with(|| (key, new())).into_mut().1
    }

    pub(super) fn remove(&mut self, key: impl Into<u128>) {
        let key = key.into();
        if let Ok(entry) = self.0.find_entry(hash(key), |(stored, _)| *stored == key) {
            entry.remove();
        }
    }

    /// Returns the keys of 64 bits, in order.
    pub(super) fn keys(&self) -> Vec<u64> {
        let mut keys = Vec::from_iter(self.0.iter().filter_map(|(key, _)| u64::try_from(*key).ok()));
        keys.sort_unstable();
        keys
    }
}
