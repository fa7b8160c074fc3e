//! Numbers for items, in the order of their insertion. The hash of an item finds its number.

use hashbrown::HashTable;

/// The numbers of items, by their hashes. The owner stores the items.
#[derive(Default)]
pub(super) struct Index {
    table: HashTable<u32>,
    hashes: Vec<u64>,
}

impl Index {
    /// The number of the item with this hash for which `is` returns true.
    pub(super) fn find(&self, hash: u64, is: &dyn Fn(usize) -> bool) -> Option<u32> {
        self.table.find(hash, |number| is(*number as usize)).copied()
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
