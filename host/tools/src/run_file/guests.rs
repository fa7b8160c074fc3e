//! Reads and writes the *guests* at the end of a run file: the WebAssembly modules that its nodes have run. With them,
//! another raftbox can repeat the run.
//!
//! Each guest is a line of JSON, followed by the compressed module.

use super::{Broken, PackedGuest};
use raftbox_event::trace::Digest;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_128;

/// The line before each guest.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    /// The SHA-256 of the module, in hex.
    guest: String,
    /// The number of compressed bytes that follow.
    bytes: u64,
    /// The XXH3-128 of these bytes, which shows damage before the guest is needed.
    digest: Digest,
}

/// The maximum size of such a line, in bytes.
const LINE_MAX: usize = 1024;

/// Appends a guest to a file.
pub(super) fn write(guest: &PackedGuest, out: &mut Vec<u8>) {
    let line =
        Line { guest: guest.sha256.clone(), bytes: guest.gzip.len() as u64, digest: Digest(xxh3_128(&guest.gzip)) };
    out.extend(serde_json::to_vec(&line).expect("every field has a JSON form"));
    out.push(b'\n');
    out.extend_from_slice(&guest.gzip);
}

/// Reads the guests that follow the events.
pub(super) fn read(mut rest: &[u8]) -> Result<Vec<PackedGuest>, Broken> {
    let mut guests = Vec::new();
    while !rest.is_empty() {
        let end = rest.iter().take(LINE_MAX).position(|byte| *byte == b'\n').ok_or(Broken::Guest)?;
        let line: Line = serde_json::from_slice(&rest[..end]).map_err(|_| Broken::Guest)?;
        let bytes = usize::try_from(line.bytes).map_err(|_| Broken::Guest)?;
        let (gzip, after) = rest[end + 1..].split_at_checked(bytes).ok_or(Broken::Guest)?;
        if Digest(xxh3_128(gzip)) != line.digest {
            return Err(Broken::Guest);
        }
        guests.push(PackedGuest { sha256: line.guest, gzip: gzip.to_vec() });
        rest = after;
    }
    Ok(guests)
}
