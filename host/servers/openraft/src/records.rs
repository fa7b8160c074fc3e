//! A file of records. Each is one line: a checksum, a space and JSON.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Each server has a machine of its own, so all can use the same path.
const FOLDER: &str = "/tmp/data";

pub struct Records(File);

impl Records {
    /// Returns the saved records. A crash can tear the last one; any other damage is an error.
    pub fn read<T: DeserializeOwned>() -> io::Result<Vec<T>> {
        let bytes = match fs::read(Path::new(FOLDER).join("log")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            bytes => bytes?,
        };
        let (mut records, mut rest) = (Vec::new(), &bytes[..]);
        while let Some((record, after)) = decode(rest) {
            records.push(record);
            rest = after;
        }
        if (0..rest.len()).any(|start| decode::<T>(&rest[start..]).is_some()) {
            return Err(io::Error::other("a record of the log is damaged"));
        }
        Ok(records)
    }

    /// Replaces all records at once. Blocks until that is durable.
    pub fn replace<T: Serialize>(records: &[T]) -> io::Result<Self> {
        let folder = Path::new(FOLDER);
        fs::create_dir_all(folder)?;
        let mut new = Self(File::create(folder.join("new"))?);
        new.append(records)?;
        fs::rename(folder.join("new"), folder.join("log"))?;
        // The names of the file and of its folder must be durable too.
        folder.ancestors().take(2).try_for_each(|parent| File::open(parent)?.sync_all())?;
        Ok(new)
    }

    /// Blocks until the records are durable.
    pub fn append<T: Serialize>(&mut self, records: &[T]) -> io::Result<()> {
        for record in records {
            let json = serde_json::to_string(record)?;
            self.0.write_all(format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes())).as_bytes())?;
        }
        self.0.sync_all()
    }
}

/// Returns the record that some bytes begin with, and the rest.
fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<(T, &[u8])> {
    let (checksum, rest) = bytes.split_at_checked(9)?;
    let checksum = u32::from_str_radix(str::from_utf8(checksum).ok()?.strip_suffix(' ')?, 16).ok()?;
    let (json, rest) = rest.split_at(rest.iter().position(|&byte| byte == b'\n')?);
    Some((serde_json::from_slice(json).ok().filter(|_| checksum == crc32fast::hash(json))?, &rest[1..]))
}
