//! The record that a file keeps of each write in a run of release 0.1.1. `v0_1_1::undo` creates and uses it.

/// A change of a file that is not durable yet: what it replaced.
#[derive(Debug)]
pub(crate) struct UnsyncedChange {
    /// The offset of the replaced bytes in the file.
    pub(super) at: usize,
    pub(super) replaced: Vec<u8>,
    /// The length of the file before the change.
    pub(super) len: usize,
}
