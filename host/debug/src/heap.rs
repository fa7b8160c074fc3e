//! Follows the blocks on the heap of a Rust process, so that the debugger does not print a value that is gone.
//!
//! A variable keeps its bytes when it is moved or dropped, and DWARF does not say that it is gone. Its pointers then
//! lead to free memory, or to the data of another value. The times of the allocations show both cases. Time
//! counts in *moments*, the executions of statements:
//!
//! ```text
//! @3   let a = vec![1];    allocates the block at 0x100
//! @4   drop(a);            `a` dangles: that block is free
//! @5   let b = vec![2];    `a` still dangles: the block at 0x100 is newer than `a`
//! ```

use crate::moment::Moment;
use std::collections::BTreeMap;
use std::ops::Range;

#[derive(Clone, Copy, Debug)]
struct Block {
    end: u64,
    /// The statement that has allocated it, or `None` once it is freed.
    allocated_at: Option<Moment>,
}

/// The blocks by their addresses. They do not overlap. Nothing is known about an address outside them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Heap(BTreeMap<u64, Block>);

impl Heap {
    pub(crate) fn allocate(&mut self, bytes: Range<u64>, moment: Moment) {
        // An earlier block keeps its parts before and behind the new one.
        while let Some((start, earlier)) = self.last_block_before(bytes.end).filter(|(_, last)| last.end > bytes.start)
        {
            self.0.remove(&start);
            if earlier.end > bytes.end {
                self.0.insert(bytes.end, earlier);
            }
            if start < bytes.start {
                self.0.insert(start, Block { end: bytes.start, ..earlier });
            }
        }
        self.0.insert(bytes.start, Block { end: bytes.end, allocated_at: Some(moment) });
    }

    pub(crate) fn free(&mut self, address: u64) {
        if let Some(block) = self.0.get_mut(&address) {
            block.allocated_at = None;
        }
    }

    /// Whether a pointer has outlived its target. It has had its address at least since `constant_since`.
    pub(crate) fn is_dangling(&self, address: u64, constant_since: Option<Moment>) -> bool {
        let last_block = self.last_block_before(address.saturating_add(1));
        let Some((_, block)) = last_block.filter(|(_, block)| address < block.end) else { return false };
        match block.allocated_at {
            Some(allocated_at) => constant_since.is_some_and(|since| allocated_at >= since),
            None => true,
        }
    }

    fn last_block_before(&self, address: u64) -> Option<(u64, Block)> {
        self.0.range(..address).next_back().map(|(start, block)| (*start, *block))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pointer_dangles_if_its_block_is_free_or_younger_than_itself() {
        let mut heap = Heap::default();
        heap.allocate(100..200, Moment(1));
        assert!(!heap.is_dangling(100, Some(Moment(2))));

        heap.free(100);
        heap.allocate(120..140, Moment(5));
        let dangling = [99, 100, 119, 120, 139, 140, 199, 200].map(|address| heap.is_dangling(address, None));
        assert_eq!(dangling, [false, true, true, false, false, true, true, false]);

        assert!(heap.is_dangling(120, Some(Moment(2))) && !heap.is_dangling(120, Some(Moment(6))));
    }
}
