//! Gzip compression for guests and old scenarios. Every browser can read it.

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use std::io::{Read as _, Write as _};

/// Compresses bytes. The same bytes always give the same result.
///
/// # Panics
/// Never: a write to a `Vec` cannot fail.
#[must_use]
pub fn pack(bytes: &[u8]) -> Vec<u8> {
    // The best level takes three times as long for a large server, and saves only 2 %.
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    let written = encoder.write_all(bytes).and_then(|()| encoder.finish());
    written.expect("memory takes everything")
}

/// Unpacks the result of [`pack`]; `None` if it is damaged, or has more than `max` bytes.
#[must_use]
pub fn unpack(packed: &[u8], max: usize) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    GzDecoder::new(packed).take(max as u64 + 1).read_to_end(&mut bytes).ok()?;
    (bytes.len() <= max).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_packed_is_unpacked_up_to_a_limit() {
        let bytes = vec![7; 10_000];
        let packed = pack(&bytes);
        assert!(packed.len() < 100);
        assert_eq!(unpack(&packed, 10_000), Some(bytes));
        assert_eq!(unpack(&packed, 9_999), None, "over the limit");
        assert_eq!(unpack(&packed[..packed.len() / 2], 10_000), None, "cut short");
        assert_eq!(unpack(b"", 10), None);
    }
}
