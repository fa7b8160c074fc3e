//! Tells a search which of the host's files its programs have read.
//!
//! A search can keep its results in a *ledger*, and skip the seeds that have passed before. That is only right while
//! those files are unchanged. A `Disk` is one program's view of the host's files.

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
