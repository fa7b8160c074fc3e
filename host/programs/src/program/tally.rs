//! Counts the instructions that earlier commands have run without some faster machine code, for `tiers`.
//!
//! One short search does not repay the optimising compiler, but the same search after each edit does. So a file in the
//! cache adds up the instructions of all commands. It only chooses a compiler, so it changes no run. A lost or damaged
//! file counts as 0, and commands that write at the same time can lose a little.

use raftbox_sim::cache;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// The extension of its file.
pub(super) const TALLY_EXTENSION: &str = "tally";
/// The file is written this often on the way to the break-even. A command forgets less than one such step.
const SAVES_PER_BREAK_EVEN: u64 = 100;

/// The instructions that have run without one upgrade.
pub(super) struct Tally {
    /// Without a cache, there is none.
    file: Option<PathBuf>,
    /// The count at the start of this command.
    pub(super) earlier: u64,
    /// The instructions of this command that the file lacks.
    unsaved: AtomicU64,
    /// They are saved when they reach this number.
    step: u64,
}

impl Tally {
    /// Reads the tally of an upgrade that pays after `break_even` instructions.
    pub(super) fn open(file: Option<PathBuf>, break_even: u64) -> Self {
        let earlier = file.as_deref().and_then(read_count).unwrap_or(0);
        Self { file, earlier, unsaved: AtomicU64::new(0), step: break_even / SAVES_PER_BREAK_EVEN }
    }

    pub(super) fn add(&self, instructions: u64) {
        let Some(file) = &self.file else { return };
        let unsaved = self.unsaved.fetch_add(instructions, Ordering::Relaxed).saturating_add(instructions);
        if unsaved > self.step {
            let total = read_count(file).unwrap_or(0).saturating_add(self.unsaved.swap(0, Ordering::Relaxed));
            cache::keep(file, &total.to_le_bytes());
        }
    }
}

fn read_count(file: &Path) -> Option<u64> {
    let contents = std::fs::read(file).ok()?;
    Some(u64::from_le_bytes(cache::intact(&contents)?.try_into().ok()?))
}
