//! Gives a ledger the files that the programs of a search have read, so that it skips a passed seed only while they are unchanged.

use raftbox_programs::Disk;
use raftbox_tools::search::Inputs;
use std::path::{Path, PathBuf};

/// The disks of the programs of one search. They have the same files.
pub(crate) struct Disks<'a>(pub(crate) Vec<&'a Disk>);

impl Inputs for Disks<'_> {
    fn take_used(&self) -> Vec<PathBuf> {
        self.0.iter().flat_map(|disk| disk.take_used()).collect()
    }

    fn content(&self, path: &Path) -> Vec<u8> {
        self.0[0].content(path)
    }
}
