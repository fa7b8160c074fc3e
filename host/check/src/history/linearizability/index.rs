//! A hash index for interning. The checker of linearizability uses it for values and for states.
//!
//! The owner keeps its items in a list. It calls [`Index::find`] with the hash of an item. If that finds nothing, it
//! pushes the item to its list and calls [`Index::insert`]. So the number of an item is its position in that list.

use hashbrown::HashTable;

/// The numbers of items, by their hashes. The owner stores the items.
#[derive(Default)]
pub(super) struct Index {
    table: HashTable<u32>,
    /// The hash of each item, which the table needs when it grows.
    hashes: Vec<u64>,
}

impl Index {
    /// Returns the number of the item with this hash for which `is_match` returns true.
    pub(super) fn find(&self, hash: u64, is_match: &dyn Fn(usize) -> bool) -> Option<u32> {
        self.table.find(hash, |number| is_match(*number as usize)).copied()
    }

    /// Assigns the next number to a new item.
    pub(super) fn insert(&mut self, hash: u64) -> u32 {
        let number = u32::try_from(self.hashes.len()).expect("what is remembered is bounded");
        self.hashes.push(hash);
        let hashes = &self.hashes;
        self.table.insert_unique(hash, number, |number| hashes[*number as usize]);
        number
    }

    pub(super) fn len(&self) -> usize {
        self.hashes.len()
    }

    /// The size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.table.allocation_size() + self.hashes.capacity() * size_of::<u64>()
    }
}
