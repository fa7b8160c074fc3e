//! The content of the files on a simulated disk.
//!
//! A [`File`] is a list of blocks of 4 KiB, each behind an `Arc`. So a fork of the whole simulation shares all blocks,
//! until one side writes to one. The list can be shorter than the file: missing blocks read as zeros.

use super::queue::Operation;
use std::sync::Arc;

/// The size of a block, in bytes.
pub(super) const BLOCK: usize = 4096;

/// The bytes of a file, in blocks that forks share. Bytes beyond its length are zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct File {
    pub(super) len: u64,
    blocks: Vec<Arc<[u8; BLOCK]>>,
}

/// The index of a byte's block, and the byte's offset in that block.
pub(super) fn block_and_offset(offset: u64) -> (usize, usize) {
    let offset = usize::try_from(offset).expect("a file stays below 1 GiB");
    (offset / BLOCK, offset % BLOCK)
}

impl File {
    pub(super) fn write(&mut self, offset: u64, bytes: &[u8]) {
        self.len = self.len.max(offset + bytes.len() as u64);

        let (mut block, mut start) = block_and_offset(offset);
        let mut rest = bytes;
        while !rest.is_empty() {
            if self.blocks.len() <= block {
                // A gap needs no memory of its own.
                self.blocks.resize(block + 1, Arc::new([0; BLOCK]));
            }
            let (chunk, later) = rest.split_at(rest.len().min(BLOCK - start));
            Arc::make_mut(&mut self.blocks[block])[start..start + chunk.len()].copy_from_slice(chunk);

            block += 1;
            start = 0;
            rest = later;
        }
    }

    pub(super) fn truncate(&mut self, len: u64) {
        self.len = len;
        let (block, start) = block_and_offset(len);
        self.blocks.truncate(block + usize::from(start > 0));

        // Truncated bytes read as zero if the file grows again.
        if let Some(last) = self.blocks.get_mut(block) {
            Arc::make_mut(last)[start..].fill(0);
        }
        assert!(
            (self.blocks.len() * BLOCK) as u64 <= len.next_multiple_of(BLOCK as u64),
            "no block lies beyond the end"
        );
    }

    /// Returns the bytes of its distinct blocks. All blocks of a gap are one.
    #[cfg(feature = "wasmtime")]
    pub(super) fn data_bytes(&self) -> u64 {
        (self.blocks.chunk_by(Arc::ptr_eq).count() * BLOCK) as u64
    }

    /// Returns the byte range of each block that is not all zeros.
    #[cfg(any(test, feature = "wasmtime"))]
    pub(super) fn nonzero_blocks(&self) -> impl Iterator<Item = std::ops::Range<u64>> {
        let blocks = (0..).step_by(BLOCK).zip(&self.blocks);
        blocks.filter(|(_, block)| ***block != [0; BLOCK]).map(|(start, _)| start..start + BLOCK as u64)
    }

    /// Reads from `offset` on, and returns the number of bytes. It stops at the end of the file.
    pub(super) fn read(&self, offset: u64, into: &mut [u8]) -> u32 {
        let available = self.len.saturating_sub(offset).min(into.len() as u64);
        let count = usize::try_from(available).expect("it is at most the length of a slice");

        let (mut block, mut start) = block_and_offset(offset.min(self.len));
        let mut rest = &mut into[..count];
        while !rest.is_empty() {
            let chunk_len = rest.len().min(BLOCK - start);
            let (chunk, later) = rest.split_at_mut(chunk_len);
            match self.blocks.get(block) {
                Some(bytes) => chunk.copy_from_slice(&bytes[start..start + chunk_len]),
                None => chunk.fill(0),
            }

            block += 1;
            start = 0;
            rest = later;
        }
        u32::try_from(count).expect("a transfer is at most 1 MiB")
    }
}

/// The files of a disk, indexed by their numbers. A file beyond the end of the list is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Files(pub(super) Vec<File>);

impl Files {
    pub(super) fn get(&self, file: u32) -> Option<&File> {
        self.0.get(file as usize)
    }

    pub(super) fn get_mut(&mut self, file: u32) -> &mut File {
        let index = file as usize;
        if self.0.len() <= index {
            self.0.resize_with(index + 1, File::default);
        }
        &mut self.0[index]
    }

    /// Applies an operation; `bytes` is the data of a write.
    pub(super) fn apply(&mut self, Operation { file, offset, truncates, .. }: Operation, bytes: &[u8]) {
        let file = self.get_mut(file);
        if truncates { file.truncate(offset) } else { file.write(offset, bytes) }
    }
}
