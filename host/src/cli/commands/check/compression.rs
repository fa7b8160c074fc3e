//! Unpacks a gzipped history. For other compressed formats, it returns an error with the command that unpacks them.

use flate2::read::MultiGzDecoder;
use raftbox_event::units::Size;
use std::io::{ErrorKind, Read as _};

/// The most bytes of an unpacked history. A small file can unpack to a thousand times its size.
pub(crate) const UNPACKED_MAX: Size = Size(1 << 30);

const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

/// The formats that raftbox does not read: the offset of their magic bytes, those bytes, and the command that unpacks
/// them.
const OTHER_FORMATS: [(usize, &[u8], &str); 7] = [
    (0, b"\x28\xb5\x2f\xfd", "zstd -d"),
    (0, b"\xfd7zXZ\0", "xz -d"),
    (4, b"1AY&SY", "bzip2 -d"),
    (0, b"\x04\x22\x4d\x18", "lz4 -d"),
    (0, b"PK\x03\x04", "unzip"),
    (0, b"7z\xbc\xaf", "7z x"),
    (256, b"\0ustar", "tar xf"),
];

/// Returns the content of a file, or the reason why it cannot be read.
pub(crate) fn unpack(mut bytes: Vec<u8>, limit: Size) -> Result<Vec<u8>, String> {
    if bytes.starts_with(GZIP_MAGIC) {
        let packed = std::mem::take(&mut bytes);

        // One byte more than the limit shows that the file exceeds it.
        let read = MultiGzDecoder::new(&packed[..]).take(limit.0 + 1).read_to_end(&mut bytes);
        let unpacked_length = read.map_err(|error| match error.kind() {
            ErrorKind::OutOfMemory => format!("this gzip file does not fit into memory; raftbox unpacks up to {limit}"),
            _ => format!("cannot unpack this gzip file: {error}"),
        })?;
        if unpacked_length as u64 > limit.0 {
            return Err(format!("this gzip file holds more than {limit}; unpack it with `gzip -d`"));
        }
    }

    // A gzip file can hold an archive, so this check comes after unpacking.
    for (offset, magic, command) in OTHER_FORMATS {
        if bytes.get(offset..).is_some_and(|rest| rest.starts_with(magic)) {
            return Err(format!("this file is compressed or an archive; unpack it with `{command}`"));
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    use raftbox_scenario::gzip::pack;

    #[test]
    fn gzip_is_read_completely_or_refused() {
        // Two gzip members in one file, which unpack to 7 bytes.
        let joined = [pack(b"one "), pack(b"two")].concat();
        assert_eq!(unpack(joined.clone(), Size(7)).unwrap(), b"one two");
        assert_eq!(unpack(b"plain".into(), Size(1)).unwrap(), b"plain");
        assert!(unpack(joined[..joined.len() - 3].into(), Size(7)).unwrap_err().contains("cannot unpack"));
        assert!(unpack(joined, Size(6)).unwrap_err().contains("more than"));
        assert!(unpack(b"BZh91AY&SY".into(), Size(7)).unwrap_err().contains("bzip2"));
    }
}
