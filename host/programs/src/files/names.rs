//! Stores the names of a server's files on its simulated disk, and restores them at the next boot.
//!
//! That disk has no folders, only numbered *disk files*. One of them is the [`Journal`]. `engine::storage` appends a
//! line of JSON to it for each change of a name, and a boot replays those lines into [`Files`]:
//!
//! ```text
//! [1,0,{"folder":"/data"}]                   boot 1, line 0
//! [1,1,{"file":["/data/new",1]}]             its content is disk file 1
//! [2,2,{"move":["/data/new","/data/log"]}]   boot 2 continues with line 2
//! ```
//!
//! A crash can tear or lose any unsynced line. So the replay stops at the first line that is damaged or out of order,
//! and the new boot writes on from there. Old lines can still follow its new ones. Their lower boot number shows that
//! they do not count.
//!
//! The second half of this file finds the paths of inodes, which the lines need.

use super::{Content, Files, FreedFile, InodeId, ROOT, ResolvedPath};
use crate::clock::START;
use crate::compat::Quirks;
use crate::errno::{Errno, SyscallResult};
use crate::nanos::Nanos;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A change of names, with absolute paths.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum DirectoryChange {
    /// A new folder.
    Folder(String),
    /// A file whose content has this number on the disk.
    File(String, u32),
    /// A symbolic link, and its target.
    Link(String, String),
    /// A new pipe.
    Pipe(String),
    /// A hard link: the old path of a file, and its second one.
    Name(String, String),
    /// A name is removed. The flag says whether it was that of a folder.
    Remove(String, bool),
    /// A rename: the old path, and the new one.
    Move(String, String),
    /// A file or a folder gets other rights.
    Mode(String, u16),
}

impl DirectoryChange {
    /// Returns the paths whose names or rights change.
    pub(crate) fn paths(&self) -> Vec<&str> {
        match self {
            Self::Move(old, new) => vec![old, new],
            Self::Folder(path)
            | Self::File(path, _)
            | Self::Link(path, _)
            | Self::Pipe(path)
            | Self::Name(_, path)
            | Self::Remove(path, _)
            | Self::Mode(path, _) => vec![path],
        }
    }
}

/// A line of the journal: the number of the boot that wrote it, the number of the line, and the change.
type Line = (u32, u64, DirectoryChange);

/// The state of the journal during one boot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    boot: u32,
    line_count: u64,
    /// The length of the file.
    end: u64,
    /// The highest number of a file on the disk.
    last_file: u32,
}

impl Journal {
    /// Reads the journal at a boot, and applies it to the program's files.
    ///
    /// `mode_overrides` maps the number of a line to the mode that its file or folder must have after it. So a new file
    /// keeps the mode of a later `chmod`, even if a crash has lost the line of that `chmod`.
    ///
    /// The parent folders in a line existed when it was written. So they are created if they are missing, for example
    /// because this boot lacks a mount.
    pub(crate) fn read(
        boot: u32,
        bytes: &[u8],
        mode_overrides: &BTreeMap<u64, u16>,
        files: &mut Files,
        quirks: &Quirks,
    ) -> Self {
        files.ignores_rights = !quirks.boot_can_lose_files;
        let mut journal = Self { boot, ..Self::default() };
        let mut override_by_inode = BTreeMap::new();
        let mut previous_boot = 0;
        let mut rest = bytes;

        while let Some(len) = memchr::memchr(b'\n', rest) {
            let Ok((line_boot, number, change)) = serde_json::from_slice::<Line>(&rest[..len]) else { break };
            if number != journal.line_count || line_boot < previous_boot {
                break;
            }
            if let DirectoryChange::File(_, file) = &change {
                journal.last_file = journal.last_file.max(*file);
            }

            // A change fails only if its file came from a mount that this boot lacks. So errors are ignored here, and
            // `engine::audit` checks afterwards that nothing is lost.
            if !quirks.boot_can_lose_files {
                files.create_parents(&change);
            }
            let _ = files.replay_change(&change, START);

            // A later `chmod` without an override cancels that of an earlier line.
            let mode_override = mode_overrides.get(&number);
            if let DirectoryChange::Mode(path, _) | DirectoryChange::File(path, _) | DirectoryChange::Folder(path) =
                &change
                && (mode_override.is_some() || matches!(change, DirectoryChange::Mode(..)))
                && let Ok(ResolvedPath { inode: Some(inode), .. }) = files.resolve_absolute(path)
            {
                override_by_inode.insert(inode, mode_override);
            }

            previous_boot = line_boot;
            rest = &rest[len + 1..];
            journal.line_count += 1;
            journal.end += len as u64 + 1;
        }

        // Apply the overrides only now, because later lines may need the earlier rights of a folder.
        for (inode, mode_override) in override_by_inode {
            if let Some(mode) = mode_override {
                files.set_mode(inode, *mode);
            }
        }
        files.ignores_rights = false;
        journal
    }

    /// Returns the number of the next line.
    pub(crate) fn next_line(&self) -> u64 {
        self.line_count
    }

    /// Returns the offset after the last line.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// Adds the line for a change. Returns its offset in the journal, and the bytes that the caller must write there.
    pub(crate) fn line(&mut self, change: &DirectoryChange) -> (u64, Vec<u8>) {
        let mut line =
            serde_json::to_vec(&(self.boot, self.line_count, change)).expect("texts and numbers have a JSON form");
        line.push(b'\n');
        let offset = self.end;
        self.line_count += 1;
        self.end += line.len() as u64;
        (offset, line)
    }

    /// Returns the highest number of a file.
    pub(crate) fn last_file(&self) -> u32 {
        self.last_file
    }

    /// Returns the number of a new file.
    pub(crate) fn new_file(&mut self) -> u32 {
        self.last_file += 1;
        self.last_file
    }
}

impl Files {
    /// Returns the absolute path of a name in a folder.
    fn path(&self, mut folder: InodeId, name: &str) -> String {
        let mut path = format!("/{name}");
        while folder != ROOT {
            let Content::Folder { parent, .. } = self.inodes[folder].content else { break };
            let Content::Folder { entries, .. } = &self.inodes[parent].content else { break };
            let folder_name = entries.iter().find(|(_, inode)| **inode == folder).map_or("", |(name, _)| name);
            path = format!("/{folder_name}{path}");
            folder = parent;
        }
        path
    }

    /// Returns the absolute path of a resolved name.
    pub(crate) fn path_of(&self, resolved: &ResolvedPath) -> String {
        self.path(resolved.folder, &resolved.name)
    }

    /// Returns the absolute path of a folder.
    pub(crate) fn path_of_folder(&self, folder: InodeId) -> String {
        let mut path = self.path(folder, "");
        // Remove the final slash, except from the root.
        path.truncate((path.len() - 1).max(1));
        path
    }

    /// Returns any path of a file, if it still has one.
    pub(crate) fn path_to(&self, inode: InodeId) -> Option<String> {
        (0..self.inodes.len()).find_map(|folder| match &self.inodes[folder].content {
            Content::Folder { entries, .. } => {
                entries.iter().find(|(_, other)| **other == inode).map(|(name, _)| self.path(folder, name))
            }
            _ => None,
        })
    }

    /// Returns the files at and below an inode with this path, each with its own path. It loads no mounted folder.
    pub(crate) fn paths_below(&self, inode: InodeId, path: &str) -> Vec<(String, InodeId)> {
        let mut found = Vec::new();
        let mut unvisited = vec![(path.to_owned(), inode)];
        while let Some((path, inode)) = unvisited.pop() {
            match &self.inodes[inode].content {
                Content::Folder { entries, .. } => {
                    unvisited.extend(entries.iter().rev().map(|(name, inode)| (format!("{path}/{name}"), *inode)));
                }
                Content::File { .. } => found.push((path, inode)),
                Content::Link(_) | Content::Device(_) => {}
            }
        }
        found
    }

    /// Returns the number of a file on the simulated disk.
    pub(crate) fn disk_file(&self, inode: InodeId) -> Option<u32> {
        self.inodes[inode].disk_file
    }

    /// Sets the number of a file on the disk.
    pub(crate) fn set_disk_file(&mut self, inode: InodeId, file: u32) {
        self.inodes[inode].disk_file = Some(file);
    }

    /// Returns all files that are on the disk, each with its number there.
    pub(crate) fn on_disk(&self) -> Vec<(InodeId, u32)> {
        self.inodes.iter().enumerate().filter_map(|(id, inode)| Some((id, inode.disk_file?))).collect()
    }

    /// Returns the files that were freed since the last call.
    pub(crate) fn take_freed(&mut self) -> Vec<FreedFile> {
        std::mem::take(&mut self.freed)
    }

    /// Sets the content of a file after a boot.
    pub(crate) fn load(&mut self, inode: InodeId, content: Vec<u8>) {
        if let Content::File { bytes, source } = &mut self.inodes[inode].content {
            *bytes = content;
            *source = None;
        }
    }

    /// Returns the inode at an absolute path without links. Unlike a lookup, this needs no rights and loads no mount.
    pub(crate) fn peek(&self, path: &str) -> Option<InodeId> {
        let mut inode = ROOT;
        for name in path.split('/').filter(|name| !name.is_empty()) {
            let Content::Folder { entries, .. } = &self.inodes[inode].content else { return None };
            inode = *entries.get(name)?;
        }
        Some(inode)
    }

    /// Creates the missing folders above the paths of a change.
    fn create_parents(&mut self, change: &DirectoryChange) {
        for path in change.paths() {
            let (parent, _name) = path.rsplit_once('/').unwrap_or_default();
            if self.peek(parent).is_none() {
                // If a file is in the way, the change itself fails next.
                drop(self.create_folders(parent, START));
            }
        }
    }

    /// Applies a line of the journal.
    fn replay_change(&mut self, change: &DirectoryChange, now: Nanos) -> SyscallResult {
        let mut resolve = |path: &str| self.resolve_absolute(path);
        match change {
            DirectoryChange::Folder(path) => {
                let resolved = resolve(path)?;
                self.create_folder(&resolved, now).map(drop)
            }
            DirectoryChange::File(path, file) => {
                let resolved = resolve(path)?;
                let inode = match resolved.inode {
                    Some(inode) => inode,
                    None => self.create_file(&resolved, now)?,
                };
                self.set_disk_file(inode, *file);
                Ok(())
            }
            DirectoryChange::Link(path, target) => {
                let resolved = resolve(path)?;
                self.create_symlink(&resolved, target, now).map(drop)
            }
            DirectoryChange::Pipe(path) => {
                let resolved = resolve(path)?;
                self.create_pipe(&resolved, now).map(drop)
            }
            DirectoryChange::Name(old, new) => {
                let old = resolve(old)?;
                let new = resolve(new)?;
                self.create_hard_link(&old, &new, now)
            }
            DirectoryChange::Remove(path, is_folder) => {
                let resolved = resolve(path)?;
                self.remove(&resolved, *is_folder, now)
            }
            DirectoryChange::Move(old, new) => {
                let old = resolve(old)?;
                let new = resolve(new)?;
                if old.inode.is_none() { Err(Errno::NoEntry.into()) } else { self.rename(&old, &new, now) }
            }
            DirectoryChange::Mode(path, mode) => {
                let inode = resolve(path)?.inode()?;
                self.set_mode(inode, *mode);
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Disk;
    use super::*;

    /// Creates, moves and removes files, and returns the lines.
    fn lines(journal: &mut Journal) -> Vec<Vec<u8>> {
        let file = journal.new_file();
        let changes = [
            DirectoryChange::Folder("/data".into()),
            DirectoryChange::File("/data/new".into(), file),
            DirectoryChange::Move("/data/new".into(), "/data/log".into()),
            DirectoryChange::Link("/last".into(), "data/log".into()),
            DirectoryChange::Name("/data/log".into(), "/data/copy".into()),
            DirectoryChange::Remove("/data/log".into(), false),
            DirectoryChange::Mode("/data/copy".into(), 0o600),
        ];
        changes.iter().map(|change| journal.line(change).1).collect()
    }

    fn names(files: &mut Files) -> Vec<String> {
        let all = ["/data", "/data/new", "/data/log", "/data/copy", "/last"];
        let is_there = |path: &&str| files.resolve_absolute(path).is_ok_and(|resolved| resolved.inode.is_some());
        all.into_iter().filter(is_there).map(str::to_owned).collect()
    }

    #[test]
    fn names_come_back_as_far_as_their_lines_are_whole() {
        let lines = lines(&mut Journal { boot: 1, ..Journal::default() });
        for (count, expected) in [
            (0, vec![]),
            (2, vec!["/data", "/data/new"]),
            (3, vec!["/data", "/data/log"]),
            (7, vec!["/data", "/data/copy", "/last"]),
        ] {
            let mut bytes = lines[..count].concat();
            // The next line is torn.
            bytes.extend(lines.get(count).map_or(&b""[..], |line| &line[..line.len() / 2]));
            let mut files = Files::new(Disk::default(), Nanos::ZERO);
            let journal = Journal::read(2, &bytes, &BTreeMap::new(), &mut files, &Quirks::default());
            assert_eq!(names(&mut files), expected);
            assert_eq!((journal.line_count, journal.end), (count as u64, lines[..count].concat().len() as u64));
            assert_eq!(files.on_disk().len(), usize::from(count > 1));
            let copy = files.find(ROOT, "/data/copy", false).ok().and_then(|resolved| resolved.inode);
            assert_eq!(copy.map(|inode| files.inode(inode).mode), (count == 7).then_some(0o600));
        }
    }

    #[test]
    fn a_line_behind_a_lost_one_does_not_come_back_later() {
        let lines = lines(&mut Journal { boot: 1, ..Journal::default() });
        let mut bytes = lines.concat();
        let lost = lines[0].len();
        bytes[lost..lost + lines[1].len()].fill(0);
        let mut files = Files::new(Disk::default(), Nanos::ZERO);
        let mut journal = Journal::read(2, &bytes, &BTreeMap::new(), &mut files, &Quirks::default());
        assert_eq!(names(&mut files), ["/data"]);
        // The new line fits exactly into the gap.
        let (offset, line) = journal.line(&DirectoryChange::File("/data/old".into(), 1));
        assert_eq!((offset, line.len()), (lost as u64, lines[1].len()));
        bytes[lost..lost + line.len()].copy_from_slice(&line);
        let mut files = Files::new(Disk::default(), Nanos::ZERO);
        Journal::read(3, &bytes, &BTreeMap::new(), &mut files, &Quirks::default());
        assert_eq!(names(&mut files), ["/data"]);
        assert!(files.find(ROOT, "/data/old", false).unwrap().inode.is_some());
    }
}
