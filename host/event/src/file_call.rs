//! The calls of a program that a fault can fail, besides its writes and syncs.

/// A kind of call on a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileCall {
    /// A read of a file on the disk. It fails with `EIO`.
    Read,
    /// An `open`. It fails with `EMFILE`, as if the process had too many open files.
    Open,
}

impl FileCall {
    /// All kinds. Run files store a kind as its index in this list.
    pub const ALL: [Self; 2] = [Self::Read, Self::Open];

    /// Returns its name, such as `read`.
    #[must_use]
    pub fn word(self) -> &'static str {
        ["read", "open"][self as usize]
    }
}
