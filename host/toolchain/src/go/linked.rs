//! Detects damage to the programs that Go has linked into raftbox's cache. Each `go build` goes through here.
//!
//! Go does not link a program again if the ID at the start of its file is current. It never checks the rest, which a
//! loss of power can have damaged. So each program has a checksum in a file beside it.

use raftbox_programs::ProgramError;
use raftbox_sim::cache;
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::path::Path;
use xxhash_rust::xxh3::xxh3_128;

/// Calls `link`, which creates or updates the program in `file`, and returns that program. A damaged one is removed
/// first.
pub(super) fn with_checksum(
    file: &Path,
    link: impl FnOnce() -> Result<(), ProgramError>,
) -> Result<Vec<u8>, ProgramError> {
    let failure =
        |error: io::Error| ProgramError(format!("{}: cannot use this file of the cache: {error}", file.display()));
    let checksum_path = file.with_extension("checksum");
    let mut checksum_file =
        File::options().read(true).write(true).create(true).truncate(false).open(&checksum_path).map_err(failure)?;

    // Another process must not remove a program that has no checksum yet. Some file systems have no locks.
    drop(checksum_file.lock());
    let mut checksum = Vec::new();
    checksum_file.read_to_end(&mut checksum).map_err(failure)?;
    if fs::read(file).is_ok_and(|program| checksum_of(&program) != *checksum) {
        fs::remove_file(file).map_err(failure)?;
    }

    link()?;
    let program = fs::read(file).map_err(failure)?;
    checksum_file.set_len(0).and_then(|()| checksum_file.rewind()).map_err(failure)?;
    checksum_file.write_all(&checksum_of(&program)).map_err(failure)?;
    cache::mark_used(file);
    Ok(program)
}

fn checksum_of(program: &[u8]) -> [u8; 16] {
    xxh3_128(program).to_le_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_damaged_program_is_linked_again() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.wasm");
        let build = |program: &str| {
            let link_if_missing = || {
                if !file.exists() {
                    fs::write(&file, program).unwrap();
                }
                Ok(())
            };
            String::from_utf8(with_checksum(&file, link_if_missing).unwrap()).unwrap()
        };
        assert_eq!([build("first"), build("second")], ["first", "first"]);

        fs::write(&file, "firsT").unwrap();
        assert_eq!(build("third"), "third");
    }
}
