//! Checks raftbox itself: after a boot, the files of a machine must have all names and data that were durable.
//!
//! While a program runs, `storage` records in [`Promises`] what a crash must not lose, such as synced bytes. At the
//! next boot it rebuilds the files from the simulated disk, and calls [`check_boot`] to compare the two. A loss is a
//! bug in raftbox. It must never reach the program, which would get the blame.
//!
//! The disk stores each change of a name as one line of a [journal](crate::files::Journal).

use crate::files::{DirectoryChange, Files};
use raftbox_sim::world::promises::{NameChange, Named, Promises};

/// Returns the effect of a line of the journal on the paths.
pub(super) fn name_change(change: &DirectoryChange) -> NameChange {
    match change.clone() {
        DirectoryChange::File(path, file) => NameChange::Create(path, Named::File(file)),
        DirectoryChange::Folder(path) | DirectoryChange::Link(path, _) | DirectoryChange::Pipe(path) => {
            NameChange::Create(path, Named::Other)
        }
        DirectoryChange::Name(old, new) => NameChange::Link(old, new),
        DirectoryChange::Remove(path, _) => NameChange::Remove(path),
        DirectoryChange::Move(old, new) => NameChange::Move(old, new),
        DirectoryChange::Mode(..) => NameChange::None,
    }
}

/// Checks the `files` of a boot, which has found `journal_lines` lines in the journal.
///
/// # Panics
/// If the boot lacks a name or data.
pub(super) fn check_boot(promises: &mut Promises, files: &mut Files, journal_lines: u64) {
    let least_lines = promises.least_lines();
    assert!(journal_lines >= least_lines, "a boot has lost {} changes of names", least_lines - journal_lines);

    for (path, named, promised_data) in promises.begin_boot(journal_lines) {
        let Some(inode) = files.peek(&path) else { panic!("a boot has lost {path:?}") };
        if let Named::File(file) = named {
            assert!(files.disk_file(inode) == Some(file), "a boot has another file at {path:?}");
            let has_data = files.bytes(inode).is_ok_and(|content| promised_data.agrees_with(content));
            assert!(has_data, "a boot has lost data of {path:?}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::Quirks;
    use crate::files::{Disk, Journal};
    use crate::nanos::Nanos;
    use std::collections::BTreeMap;

    const FILE: u32 = 1;

    /// A disk on which a program has created `/var/log`, written "synced", synced all, renamed it, and appended "!".
    struct Written {
        promises: Promises,
        lines: Vec<Vec<u8>>,
    }

    impl Written {
        fn new() -> Self {
            let mut journal = Journal::default();
            let mut written = Self { promises: Promises::default(), lines: Vec::new() };

            written.change(&mut journal, &DirectoryChange::File("/var/log".into(), FILE));
            written.promises.after_write(FILE, 0, b"synced");
            // The sync with id 0 covers the file's data and, by `true`, the journal.
            written.promises.start_sync(0, Some(FILE), true);
            written.promises.finish_sync(0);

            written.change(&mut journal, &DirectoryChange::Move("/var/log".into(), "/var/old".into()));
            written.promises.before_change(FILE, &(6..7));
            written.promises.after_write(FILE, 6, b"!");
            written
        }

        fn change(&mut self, journal: &mut Journal, change: &DirectoryChange) {
            self.promises.before_line(name_change(change));
            self.lines.push(journal.line(change).1);
            self.promises.after_line();
        }

        fn after_crash(mut self) -> Self {
            self.promises.has_crashed = true;
            self
        }

        /// Boots with the first `line_count` lines of the journal: line 1 creates the file, and line 2 renames it. The
        /// file has this `content`. The new machine has no `/var`, so the boot must create that folder.
        fn boot(mut self, line_count: usize, content: &str, quirks: &Quirks) {
            let mut files = Files::new(Disk::default(), Nanos::ZERO);
            let journal = Journal::read(1, &self.lines[..line_count].concat(), &BTreeMap::new(), &mut files, quirks);
            for (inode, _) in files.on_disk() {
                files.load(inode, content.into());
            }
            check_boot(&mut self.promises, &mut files, journal.next_line());
        }
    }

    #[test]
    fn a_kill_keeps_all_and_a_crash_can_lose_the_unsynced_rest() {
        Written::new().boot(2, "synced!", &Quirks::default());
        Written::new().after_crash().boot(2, "synced!", &Quirks::default());
        Written::new().after_crash().boot(1, "synced", &Quirks::default());
    }

    #[test]
    #[should_panic(expected = "a boot has lost \"/var/old\"")]
    fn the_boot_of_release_0_1_6_is_caught() {
        Written::new().boot(2, "synced!", &Quirks { boot_can_lose_files: true, ..Quirks::default() });
    }

    #[test]
    #[should_panic(expected = "a boot has lost 1 changes of names")]
    fn a_kill_must_not_lose_an_unsynced_name() {
        Written::new().boot(1, "synced!", &Quirks::default());
    }

    #[test]
    #[should_panic(expected = "a boot has lost data of")]
    fn a_kill_must_not_lose_an_unsynced_write() {
        Written::new().boot(2, "synced", &Quirks::default());
    }

    #[test]
    #[should_panic(expected = "a boot has lost 1 changes of names")]
    fn a_crash_must_not_lose_a_synced_name() {
        Written::new().after_crash().boot(0, "", &Quirks::default());
    }

    #[test]
    #[should_panic(expected = "a boot has lost data of")]
    fn a_crash_must_not_change_a_synced_write() {
        Written::new().after_crash().boot(1, "sync\0\0", &Quirks::default());
    }
}
