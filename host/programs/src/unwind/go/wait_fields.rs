//! Finds the fields of `runtime.g` that identify the wait of a goroutine. Their offsets change between versions of Go.
//!
//! The memory of a program has the description of that struct for `reflect`. It lists the fields in their order, each
//! as three words: the address of its name, that of its type, and its offset.

use super::tables::{Memory, WORD_BYTES};
use memchr::memmem;

const FIELD_BYTES: u64 = 3 * WORD_BYTES;
/// The most fields that are searched before `trackingSeq`.
const FIELDS_MAX: u64 = 64;

// The description stores a name as one byte of flags, one byte for its length, and its text.
const GOID: &[u8] = b"\0\x04goid";
const TRACKING_SEQ: &[u8] = b"\0\x0btrackingSeq";

/// Offsets in `runtime.g`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WaitFields {
    /// The number of the goroutine.
    pub(super) goid: u64,
    /// The word with `trackingSeq`, which counts how often it has stopped running.
    pub(super) tracking_seq_word: u64,
}

impl WaitFields {
    pub(super) fn find(memory: Memory<'_>) -> Option<Self> {
        // Several structs have a `goid`, but only this one has a `trackingSeq`.
        for name_address in memmem::find_iter(memory.0, TRACKING_SEQ) {
            let pointer = (name_address as u64).to_le_bytes();
            let mut references = memmem::find_iter(memory.0, &pointer);
            if let Some(fields) = references.find_map(|field| Self::ending_with(memory, field as u64)) {
                return Some(fields);
            }
        }
        None
    }

    /// Reads the offsets, if `tracking_seq` is the address of that field in the description.
    fn ending_with(memory: Memory<'_>, tracking_seq: u64) -> Option<Self> {
        let offset_of = |field: u64| memory.read_pointer(field + 2 * WORD_BYTES);
        let is_goid = |field: &u64| {
            let name = memory.read_u64(*field).and_then(|address| memory.bytes_from(address));
            name.is_some_and(|name| name.starts_with(GOID))
        };

        let mut earlier_fields = (1..=FIELDS_MAX).map_while(|count| tracking_seq.checked_sub(count * FIELD_BYTES));
        let goid = offset_of(earlier_fields.find(is_goid)?)?;
        Some(Self { goid, tracking_seq_word: offset_of(tracking_seq)? / WORD_BYTES * WORD_BYTES })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_offsets_come_from_the_struct_that_has_both_fields() {
        // The name `goid` is at address 100, and `trackingSeq` at 120. The first field belongs to another struct.
        let fields: [[u64; 3]; 4] = [[100, 0, 16], [100, 0, 152], [140, 0, 160], [120, 0, 191]];
        let mut bytes: Vec<u8> = fields.as_flattened().iter().flat_map(|word| word.to_le_bytes()).collect();
        bytes.resize(256, 0);
        assert_eq!(WaitFields::find(Memory(&bytes)), None);

        bytes[100..][..GOID.len()].copy_from_slice(GOID);
        bytes[120..][..TRACKING_SEQ.len()].copy_from_slice(TRACKING_SEQ);
        assert_eq!(WaitFields::find(Memory(&bytes)), Some(WaitFields { goid: 152, tracking_seq_word: 184 }));
    }
}
