//! Encodes and decodes a *pack*: one file that holds a built cluster or built tests. `pack.rs` in `raftbox` defines its
//! contents.
//!
//! A pack has a head, which can be any JSON, and a list of parts. Its first line names the format. The rest is one gzip
//! stream, which unpacks to a line with the head and the sizes of the parts, and then these parts. With the head
//! `"tests"` and the parts `ab` and `cde`:
//!
//! ```text
//! {"raftbox_pack":2}
//! ["tests",[2,3]]        compressed from here on
//! abcde
//! ```

use raftbox_scenario::gzip;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The first line of the files that this version writes.
pub const FIRST_LINE: &str = "{\"raftbox_pack\":2}\n";
/// The first line until release 0.1.7. Such a pack has the same layout, and only its head has an older form.
const FIRST_LINE_OF_FORMAT_1: &str = "{\"raftbox_pack\":1}\n";
/// The most bytes of a pack, unpacked.
const BYTES_MAX: usize = 2 << 30;

/// The reason why a pack cannot be read.
#[derive(Debug, PartialEq, Eq)]
pub enum Unreadable {
    /// It has an unknown format or head.
    Newer,
    /// Some of its bytes are changed or missing.
    Damaged,
}

/// Returns the bytes of a pack.
///
/// # Errors
/// If the head has no JSON form.
pub fn encode(head: &impl Serialize, parts: &[&[u8]]) -> serde_json::Result<Vec<u8>> {
    let sizes: Vec<usize> = parts.iter().map(|part| part.len()).collect();
    let mut unpacked = serde_json::to_vec(&(head, sizes))?;
    unpacked.push(b'\n');
    for part in parts {
        unpacked.extend_from_slice(part);
    }
    Ok([FIRST_LINE.as_bytes(), &gzip::pack(&unpacked)].concat())
}

/// Returns the head and the parts of a pack.
///
/// # Errors
/// If the bytes are no complete pack of this or an earlier version.
pub fn decode<Head: DeserializeOwned>(bytes: &[u8]) -> Result<(Head, Vec<Vec<u8>>), Unreadable> {
    let after_line = |line: &str| bytes.strip_prefix(line.as_bytes());
    let compressed = after_line(FIRST_LINE).or(after_line(FIRST_LINE_OF_FORMAT_1)).ok_or(Unreadable::Newer)?;
    let unpacked = gzip::unpack(compressed, BYTES_MAX).ok_or(Unreadable::Damaged)?;
    let line = unpacked.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let (head, sizes): (Head, Vec<usize>) = serde_json::from_slice(line).map_err(|_| Unreadable::Newer)?;

    let mut rest = unpacked.get(line.len() + 1..).unwrap_or_default();
    let mut parts = Vec::new();
    for size in sizes {
        parts.push(rest.split_off(..size).ok_or(Unreadable::Damaged)?.to_vec());
    }
    Ok((head, parts))
}
