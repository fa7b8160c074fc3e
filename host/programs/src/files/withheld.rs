//! Notices when a program looks for a *withheld* file: one that a mounted folder has, but that the program may not see.
//!
//! The [`Disk`](super::Disk) decides which names those are. For the program they do not exist, and it can create files
//! of its own with these names. The user must learn of each such lookup, because the program may need the file.

use super::{Files, InodeId, LastComponent, PathLookup, ROOT, ResolvedPath};
use crate::errno::SyscallResult;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(crate) struct Withheld {
    /// The withheld names in each folder whose entries are loaded.
    names: BTreeMap<InodeId, BTreeSet<String>>,
    /// The withheld name at which a lookup has last ended.
    last_miss: Option<ResolvedPath>,
    /// The paths that programs have looked for.
    pub(crate) wanted: BTreeSet<String>,
}

impl Withheld {
    /// Forgets a name that the program or a mount has taken.
    pub(super) fn remove(&mut self, resolved: &ResolvedPath) {
        if let Some(names) = self.names.get_mut(&resolved.folder) {
            names.remove(&resolved.name);
        }
    }

    /// Notes that a lookup has not found a name.
    pub(super) fn note_miss(&mut self, folder: InodeId, name: &str) {
        if self.names.get(&folder).is_some_and(|names| names.contains(name)) {
            self.last_miss = Some(ResolvedPath { folder, name: name.to_owned(), inode: None });
        }
    }
}

impl Files {
    /// Marks those of the names as withheld that a folder does not have.
    pub(super) fn withhold(&mut self, folder: InodeId, mut names: Vec<String>) {
        if !names.is_empty()
            && let Ok(entries) = self.entries(folder)
        {
            names.retain(|name| !entries.contains_key(name));
            self.withheld.names.entry(folder).or_default().extend(names);
        }
    }

    /// Does the same for the root folder.
    pub(crate) fn withhold_in_root(&mut self, names: &[String]) {
        self.withhold(ROOT, names.to_vec());
    }

    /// Follows a path for a call of the program. Also returns the withheld path that this call is the first to want.
    pub(crate) fn look_up_for_program(
        &mut self,
        base: InodeId,
        path: &str,
        last: LastComponent,
    ) -> (SyscallResult<PathLookup>, Option<String>) {
        // The kernel's own lookups, as in a boot, do not count.
        self.withheld.last_miss = None;
        let lookup = self.look_up(base, path, last);

        // A call that only creates, overwrites or removes the last name does not need the user's file.
        let needs_file =
            lookup.is_err() || matches!(last, LastComponent::Inode { .. } | LastComponent::File { reads: true, .. });
        let miss = self.withheld.last_miss.take().filter(|_| needs_file);
        let wanted = miss.and_then(|miss| self.note_wanted(&miss));
        (lookup, wanted)
    }

    /// Notes that the program lists a folder. Returns a withheld path in it, the first time.
    ///
    /// Hidden names do not count, because nearly every project has some, and a listing is rarely meant to find them.
    pub(crate) fn note_listing(&mut self, folder: InodeId) -> Option<String> {
        let name = self.withheld.names.get(&folder)?.iter().find(|name| !name.starts_with('.'))?.clone();
        self.note_wanted(&ResolvedPath { folder, name, inode: None })
    }

    fn note_wanted(&mut self, resolved: &ResolvedPath) -> Option<String> {
        let path = self.path_of(resolved);
        self.withheld.wanted.insert(path.clone()).then_some(path)
    }
}
