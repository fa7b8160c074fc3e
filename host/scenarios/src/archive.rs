//! Unpacks an archive: many files, compressed together. Each release keeps its compiled Raft nodes in one. They are
//! similar, so forty of them need little more space than one.
//!
//! An archive is compressed with Brotli. Inside, a line of JSON has the name and the length of each file, and their
//! bytes follow:
//!
//! ```text
//! [["a",2],["b",3]]
//! hiyou                 the file a has "hi", and b has "you"
//! ```

use std::io::Read as _;

/// The size limit for an unpacked archive, in bytes.
const BYTES_MAX: u64 = 1 << 30;

/// The size of the decompressor's buffer, in bytes.
const BUFFER_BYTES: usize = 1 << 16;

/// The files of an archive, each with its name; `None` if it is damaged.
#[must_use]
pub fn unpack(packed: &[u8]) -> Option<Vec<(String, Vec<u8>)>> {
    let mut bytes = Vec::new();
    brotli_decompressor::Decompressor::new(packed, BUFFER_BYTES).take(BYTES_MAX).read_to_end(&mut bytes).ok()?;

    let index_end = bytes.iter().position(|byte| *byte == b'\n')?;
    let index: Vec<(String, usize)> = serde_json::from_slice(&bytes[..index_end]).ok()?;
    let mut rest = &bytes[index_end + 1..];
    let mut files = Vec::new();
    for (name, length) in index {
        files.push((name, rest.split_off(..length)?.to_vec()));
    }
    Some(files)
}
