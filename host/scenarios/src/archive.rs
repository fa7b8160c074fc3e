//! Archives: many files, compressed together. Guests are similar, so forty of them need little more space than one.
//!
//! An archive is a line of JSON with the names and lengths of the files, and then their bytes, compressed with Brotli.

use std::io::Read as _;

/// The size limit for an unpacked archive, in bytes.
const BYTES_MAX: u64 = 1 << 30;

/// The files of an archive, each with its name; `None` if it is damaged.
#[must_use]
pub fn unpack(packed: &[u8]) -> Option<Vec<(String, Vec<u8>)>> {
    let mut bytes = Vec::new();
    brotli_decompressor::Decompressor::new(packed, 1 << 16).take(BYTES_MAX).read_to_end(&mut bytes).ok()?;
    let end = bytes.iter().position(|byte| *byte == b'\n')?;
    let index: Vec<(String, usize)> = serde_json::from_slice(&bytes[..end]).ok()?;
    let mut rest = &bytes[end + 1..];
    index.into_iter().map(|(name, length)| Some((name, rest.split_off(..length)?.to_vec()))).collect()
}
