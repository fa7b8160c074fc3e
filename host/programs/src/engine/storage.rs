//! The disk of a machine, below the files that a program has in memory: its space, and the names that a sync makes durable.
//!
//! All changes of names are lines of one [journal](Journal), which becomes durable in order. A sync covers either all of it or none:
//!
//! | sync of | as ext4 | as POSIX promises |
//! |---|---|---|
//! | a folder | covers it | covers it if a name in this folder is not durable |
//! | a file | covers it if the file has changed, or was created or renamed | covers it only for new rights, if its creation is durable |

use super::damage::Damage;
use super::sync_errors::SyncErrors;
use crate::clock::START;
use crate::compat::Quirks;
use crate::errno::{Errno, SyscallResult};
use crate::files::mappings::{Mapping, saturating_usize};
use crate::files::{Content, DirectoryChange, Files, FreedFile, InodeId, Journal, ROOT, SyncRequest};
use crate::nanos::Nanos;
use raftbox_event::{DiskEncounter, FileName, NAMES_FILE, SyncScope};
use raftbox_scenario::{DiskRules, NameRule};
use raftbox_sim::world::metadata::ByteRanges;
use raftbox_sim::world::program::Written;
use raftbox_sim::world::turn::Turn;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The disk of a machine. Changes have numbers, from 1.
pub(crate) struct Storage {
    rules: DiskRules,
    quirks: Quirks,
    journal: Journal,
    /// The number of the last change.
    changes: u64,
    /// The last change that a sync of each file or folder must cover.
    changed: BTreeMap<InodeId, u64>,
    /// The files and folders whose creation is not durable, each with that change, and with the lines of the journal that set its rights.
    created: BTreeMap<InodeId, (u64, Vec<u64>)>,
    /// The last change that every sync must cover, because its place is unknown.
    anywhere: u64,
    /// The last change that is durable.
    durable: u64,
    /// The syncs that cover the journal and have no answer yet, each with its last change.
    covering: BTreeMap<u64, u64>,
    /// The removed files that a crash can still bring back, each with a change after its removal.
    removed: BTreeMap<u32, u64>,
    errors: SyncErrors,
    /// The damage that the program can read, if the disk had a fault.
    damage: Option<Damage>,
    /// The bytes of all files, without their holes.
    used: u64,
    /// Whether the last write found the disk full.
    is_full: bool,
    /// The room that removed files have made, since a fault has filled the disk.
    regained: u64,
}

impl Storage {
    /// Reads the disk after a boot into the files of the program.
    pub(crate) fn open(turn: &mut Turn, files: &mut Files, mut rules: DiskRules, quirks: Quirks) -> Self {
        if quirks.unlimited_disk {
            rules.size = u64::MAX;
        }
        if !rules.stale_cache {
            turn.retry_failed_writes(&|_, _| true);
        }
        turn.save_whole_pages(!quirks.saves_partial_pages);
        turn.forget_overwritten(!quirks.overwritten_writes_survive);
        let journal = Journal::read(turn.boot(), &turn.read_file(NAMES_FILE), &turn.metadata().rights, files, START);
        turn.metadata().rights.split_off(&journal.next_line());
        // An earlier program on this machine can have left changes that are not durable.
        let (changes, last) = (u64::from(turn.has_unsynced()), journal.last_file());
        let removed: BTreeMap<u32, u64> = files.take_freed().into_iter().map(|freed| (freed.file, changes)).collect();
        let mut damage = if quirks.no_disk_notes { None } else { Damage::of(turn.metadata(), quirks) };
        // A file whose name was lost leaves its number to a new one.
        turn.free_files(&|file| file > last || (changes == 0 && removed.contains_key(&file)));
        let mut used = 0;
        for (inode, file) in files.on_disk() {
            let bytes = turn.read_file(file);
            let (size, about) = (bytes.len() as u64, turn.metadata().files.entry(file).or_default());
            if let Some(damage) = &mut damage {
                damage.add_file(file, about, &bytes);
            }
            files.load(inode, bytes);
            // A crash can leave the file shorter than it was.
            about.holes.remove(&(size..u64::MAX));
            used += size - about.holes.within(&(0..size));
            about.modified.into_iter().for_each(|time| files.touch(inode, Nanos::new(time)));
        }
        for (path, time) in &turn.metadata().folders {
            let folder = files.find(ROOT, path, false).ok().and_then(|place| place.inode);
            folder.into_iter().for_each(|folder| files.touch(folder, Nanos::new(*time)));
        }
        for (path, inode) in files.paths_below(ROOT, "") {
            if let Some(file) = files.disk_file(inode).filter(|_| !quirks.no_path_notes) {
                turn.name_file(&FileName::Found { file, size: files.size(inode), path: &path });
            }
        }
        if damage.is_some() {
            turn.note_disk(DiskEncounter::NothingRead);
        }
        Self {
            rules,
            quirks,
            journal,
            changes,
            changed: BTreeMap::new(),
            created: BTreeMap::new(),
            anywhere: changes,
            durable: 0,
            covering: BTreeMap::new(),
            removed,
            errors: SyncErrors::default(),
            damage,
            used,
            is_full: false,
            regained: 0,
        }
    }

    /// Notes a change that a sync of this file or folder must cover.
    fn change(&mut self, inode: InodeId) {
        self.changes += 1;
        self.changed.insert(inode, self.changes);
    }

    /// Notes a change of the names or the rights of a file or folder, if a sync of it must cover that.
    fn change_named(&mut self, turn: &mut Turn, inode: InodeId, change: &DirectoryChange) {
        if matches!(change, DirectoryChange::File(..) | DirectoryChange::Folder(_))
            && !self.quirks.new_rights_sync_names
        {
            self.created.insert(inode, (self.changes, vec![self.journal.next_line()]));
        }
        // A crash can take a new file away together with its rights, but cannot leave it without them.
        if let (DirectoryChange::Mode(_, mode), Some((_, lines))) = (change, self.created.get_mut(&inode)) {
            turn.metadata().rights.extend(lines.iter().map(|line| (*line, *mode)));
            lines.push(self.journal.next_line());
        }
        let has_new_rights = matches!(change, DirectoryChange::Mode(..)) && !self.created.contains_key(&inode);
        if has_new_rights || self.rules.names == NameRule::Ext4 {
            self.change(inode);
        }
    }

    /// Returns the number of a file on the disk. A file that the machine had from the start gets one when it first changes.
    fn disk_file(&mut self, turn: &mut Turn, files: &mut Files, inode: InodeId) -> SyscallResult<u32> {
        if let Some(file) = files.disk_file(inode) {
            return Ok(file);
        }
        let file = self.journal.new_file();
        turn.provide_file(file, files.bytes(inode)?);
        files.set_disk_file(inode, file);
        self.used += files.size(inode);
        if let Some(path) = files.path_to(inode) {
            // The program did not create this name and will not sync its folder. So a sync of the file alone must keep the new data.
            self.change(inode);
            if !self.quirks.no_path_notes {
                turn.name_file(&FileName::Given { file, size: files.size(inode), path: &path });
            }
            self.record(turn, &DirectoryChange::File(path, file))?;
        }
        Ok(file)
    }

    fn record(&mut self, turn: &mut Turn, change: &DirectoryChange) -> SyscallResult {
        let (offset, line) = self.journal.line(change);
        Ok(turn.write_names(offset, &line)?)
    }

    /// Frees the space of the files that have lost their last name and descriptor.
    fn free(&mut self, turn: &mut Turn, files: &mut Files) {
        for FreedFile { file, size } in files.take_freed() {
            if !self.quirks.removed_files_keep_unsynced_data {
                turn.drop_unsynced(file);
            }
            self.removed.insert(file, self.changes);
            let taken = size - holes(turn, file).within(&(0..size));
            self.used = self.used.checked_sub(taken).expect("each byte of a file was counted");
            if taken > 0 && self.is_filled(turn) {
                self.regained += taken;
            }
        }
    }

    /// Whether a fault has filled the disk.
    fn is_filled(&mut self, turn: &mut Turn) -> bool {
        let is_filled = !self.quirks.full_disk_fault_is_hidden && turn.finds_disk_full();
        self.regained = if is_filled { self.regained } else { 0 };
        is_filled
    }

    /// Prepares a change of a file. Returns its number.
    fn prepare(&mut self, turn: &mut Turn, files: &mut Files, inode: InodeId, end: u64) -> SyscallResult<u32> {
        files.check_size(inode, end)?;
        self.free(turn, files);
        let file = self.disk_file(turn, files, inode)?;
        assert!(file <= self.journal.last_file(), "the journal has given each file its number");
        if self.rules.names == NameRule::Ext4 {
            self.change(inode);
        }
        Ok(file)
    }

    /// Returns the room that some bytes need in a file of a size.
    fn cost(&self, holes: &ByteRanges, size: u64, bytes: &Range<u64>) -> u64 {
        let start = if self.quirks.holes_take_space { size } else { bytes.start.max(size) };
        holes.within(bytes) + bytes.end.saturating_sub(start)
    }

    /// Takes that room. A gap before the bytes becomes a hole.
    fn take_room(&mut self, holes: &mut ByteRanges, size: u64, bytes: &Range<u64>) {
        self.used += self.cost(holes, size, bytes);
        holes.remove(bytes);
        if !self.quirks.holes_take_space && bytes.start > size {
            holes.push(size..bytes.start);
        }
    }

    /// Keeps the time of a file or a folder for later boots.
    pub(crate) fn keep_time(&self, turn: &mut Turn, files: &Files, inode: InodeId) {
        let time = files.inode(inode).modified.as_nanos();
        match files.disk_file(inode) {
            _ if self.quirks.restart_loses_file_times => {}
            Some(file) => {
                let about = turn.metadata().files.entry(file).or_default();
                (about.modified, about.size) = (Some(time), Some(files.size(inode)));
            }
            None if files.is_folder(inode) => _ = turn.metadata().folders.insert(files.path_of_folder(inode), time),
            None => {}
        }
    }

    /// The program reads some bytes of a file, or lists a folder.
    pub(crate) fn read(&mut self, turn: &mut Turn, files: &Files, inode: InodeId, bytes: &Range<u64>) {
        let Some(damage) = &mut self.damage else { return };
        if let Some(file) = files.disk_file(inode) {
            damage.read(turn, file, bytes);
        } else if files.is_folder(inode) {
            damage.list_folder(turn);
        }
    }

    fn overwrite(&mut self, file: u32, bytes: &Range<u64>) {
        self.damage.iter_mut().for_each(|damage| damage.overwrite(file, bytes));
    }

    /// Writes to a file. Returns the number of bytes that had room.
    pub(crate) fn write(
        &mut self,
        turn: &mut Turn,
        files: &mut Files,
        inode: InodeId,
        offset: u64,
        bytes: &[u8],
    ) -> SyscallResult<usize> {
        let file = self.prepare(turn, files, inode, offset.saturating_add(bytes.len() as u64))?;
        let (size, free, own) = (files.size(inode), self.free_room(), holes(turn, file));
        let bytes = match longest(bytes.len(), |len| self.cost(own, size, &(offset..offset + len as u64)) <= free) {
            0 if !bytes.is_empty() => return Err(Errno::NoSpace.into()),
            len => &bytes[..len],
        };
        let written = turn.write_file(file, offset, bytes)?;
        let was_full = std::mem::replace(&mut self.is_full, written == Written::Full);
        let regained = std::mem::take(&mut self.regained);
        let count = match written {
            Written::Full if regained > 0 => {
                let count = longest(bytes.len(), |len| len as u64 <= regained);
                turn.write_part(file, offset, &bytes[..count])?;
                self.regained = regained - count as u64;
                count
            }
            // The write that fills a disk is short, and the next one fails.
            Written::Full if !was_full && bytes.len() > 1 && !self.quirks.no_short_writes => {
                turn.write_part(file, offset, &bytes[..bytes.len() / 2])?;
                bytes.len() / 2
            }
            _ => answer(written).map(|()| bytes.len())?,
        };
        self.overwrite(file, &(offset..offset + count as u64));
        let before = self.used;
        self.take_room(holes(turn, file), size, &(offset..offset + count as u64));
        assert!(count == 0 || self.used - before <= free, "a write takes only free space");
        Ok(count)
    }

    /// Writes over bytes of a file, without a failure.
    pub(crate) fn write_page(
        &mut self,
        turn: &mut Turn,
        files: &mut Files,
        inode: InodeId,
        offset: u64,
        bytes: &[u8],
    ) -> SyscallResult {
        let file = self.prepare(turn, files, inode, 0)?;
        self.overwrite(file, &(offset..offset + bytes.len() as u64));
        self.take_room(holes(turn, file), files.size(inode), &(offset..offset + bytes.len() as u64));
        Ok(turn.write_part(file, offset, bytes)?)
    }

    /// A store of an unchanged value also dirties a page, but the host cannot see it. So the next sync retries failed writes in this part.
    pub(crate) fn may_be_dirty(&self, turn: &mut Turn, files: &Files, part: &Mapping) {
        if let Some(file) = files.disk_file(part.inode).filter(|_| !self.quirks.no_retry_of_mapped_pages) {
            turn.retry_failed_writes(&|other, offset| {
                other == file && part.bytes().contains(&saturating_usize(offset))
            });
        }
    }

    /// Returns the bytes of the disk, and those that are free.
    pub(crate) fn disk_space(&mut self, turn: &mut Turn, files: &mut Files) -> [u64; 2] {
        if !self.quirks.statfs_counts_removed_files {
            self.free(turn, files);
        }
        [self.rules.size, if self.is_filled(turn) { self.regained } else { self.free_room() }]
    }

    fn free_room(&self) -> u64 {
        self.rules.size.saturating_sub(self.used)
    }

    /// Sets the length of a file. New bytes are a hole.
    pub(crate) fn resize(&mut self, turn: &mut Turn, files: &mut Files, inode: InodeId, len: u64) -> SyscallResult {
        let size = files.size(inode);
        if len > size && self.quirks.holes_take_space {
            return self.reserve(turn, files, inode, &(size..len));
        }
        let file = self.prepare(turn, files, inode, len)?;
        answer(turn.truncate_file(file, len, false)?)?;
        self.overwrite(file, &(len..u64::MAX));
        let holes = holes(turn, file);
        self.used -= size.saturating_sub(len) - holes.within(&(len..size));
        holes.remove(&(len..size));
        holes.push(size.min(len)..len);
        Ok(())
    }

    /// Takes room for some bytes of a file, which grows up to their end.
    pub(crate) fn reserve(
        &mut self,
        turn: &mut Turn,
        files: &mut Files,
        inode: InodeId,
        bytes: &Range<u64>,
    ) -> SyscallResult {
        let size = files.size(inode);
        if bytes.end <= size && files.disk_file(inode).is_none_or(|file| holes(turn, file).within(bytes) == 0) {
            return Ok(());
        }
        let file = self.prepare(turn, files, inode, bytes.end)?;
        if self.cost(holes(turn, file), size, bytes) > self.free_room() {
            return Err(Errno::NoSpace.into());
        }
        if bytes.end > size {
            answer(turn.truncate_file(file, bytes.end, true)?)?;
        }
        self.take_room(holes(turn, file), size, bytes);
        Ok(())
    }

    /// Records a change of names that has happened in memory.
    pub(crate) fn record_directory_change(
        &mut self,
        turn: &mut Turn,
        files: &mut Files,
        mut change: DirectoryChange,
    ) -> SyscallResult {
        if let DirectoryChange::File(path, file) = &mut change {
            *file = self.journal.new_file();
            let inode = files.find(ROOT, path, false)?.inode()?;
            files.set_disk_file(inode, *file);
        }
        if let DirectoryChange::Remove(path, true) = &change {
            turn.metadata().folders.remove(path);
        }
        for path in change.paths() {
            match files.find(ROOT, path, false) {
                Ok(place) => {
                    self.change(place.folder);
                    place.inode.into_iter().chain([place.folder]).for_each(|inode| self.keep_time(turn, files, inode));
                    place.inode.into_iter().for_each(|inode| self.change_named(turn, inode, &change));
                }
                // The program has no right to search the path.
                Err(_) => (self.changes, self.anywhere) = (self.changes + 1, self.changes + 1),
            }
        }
        self.free(turn, files);
        if !self.quirks.no_path_notes {
            tell_names(turn, files, &change);
        }
        self.record(turn, &change)
    }

    /// Begins to make a file or a folder durable. Returns the number of the answer.
    pub(crate) fn sync(&mut self, turn: &mut Turn, files: &mut Files, syncer: SyncRequest) -> SyscallResult<u64> {
        let number = self.sync_inode(turn, files, syncer)?;
        if files.disk_file(syncer.inode).is_some() && !self.quirks.sync_errors_reach_only_caller {
            self.errors.begin(number, syncer, files.openings);
        }
        Ok(number)
    }

    fn sync_inode(
        &mut self,
        turn: &mut Turn,
        files: &mut Files,
        SyncRequest { inode, bytes, .. }: SyncRequest,
    ) -> SyscallResult<u64> {
        self.free(turn, files);
        let (file, is_posix) = (files.disk_file(inode).unwrap_or(NAMES_FILE), self.rules.names == NameRule::Posix);
        let is_folder = matches!(files.inode(inode).content, Content::Folder { .. });
        let last = self.changed.get(&inode).map_or(self.anywhere, |last| self.anywhere.max(*last));
        assert!(last.max(self.durable) <= self.changes, "only recorded changes are synced");
        if last <= self.durable && (is_posix || !is_folder) && !self.quirks.every_sync_covers_names {
            return Ok(turn.sync_file(SyncScope::alone(file, is_posix), bytes)?);
        }
        let number = turn.sync_file(SyncScope::with_names(file), bytes)?;
        let earlier = self.covering.insert(number, self.changes);
        assert_eq!(earlier, None, "each sync has its own number");
        Ok(number)
    }

    /// Takes the answer of the disk to a sync. Returns whether the call of the program succeeds.
    pub(crate) fn synced(&mut self, turn: &mut Turn, number: u64, succeeds: bool) -> bool {
        self.settle_names(turn, number, succeeds);
        let call_succeeds = self.errors.end(number, succeeds);
        if succeeds && !call_succeeds && !self.quirks.no_disk_notes {
            turn.note_disk(DiskEncounter::EarlierError);
        }
        call_succeeds
    }

    fn settle_names(&mut self, turn: &mut Turn, number: u64, succeeds: bool) {
        let Some(last) = self.covering.remove(&number).filter(|_| succeeds) else { return };
        assert!(last >= self.durable, "a disk answers its syncs in order");
        self.durable = last;
        assert!(self.covering.range(..number).next().is_none(), "a disk answers each sync");
        self.changed.retain(|_, change| *change > last);
        self.created.retain(|_, (change, _)| *change > last);
        let gone: BTreeSet<u32> =
            self.removed.extract_if(.., |_, change| *change <= last).map(|(file, _)| file).collect();
        if !gone.is_empty() {
            turn.free_files(&|file| gone.contains(&file));
        }
    }
}

/// Returns the longest length up to `most` that fits, or 0. If one fits, each shorter one must fit too.
fn longest(most: usize, fits: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (if fits(most) { most } else { 0 }, most);
    while high - low > 1 {
        let middle = low.midpoint(high);
        if fits(middle) { low = middle } else { high = middle }
    }
    low
}

fn holes(turn: &mut Turn, file: u32) -> &mut ByteRanges {
    &mut turn.metadata().files.entry(file).or_default().holes
}

/// Records the paths that files have after a change, so that people can read the events of the disk.
fn tell_names(turn: &mut Turn, files: &mut Files, change: &DirectoryChange) {
    if let DirectoryChange::Move(path, _) | DirectoryChange::Remove(path, false) = change {
        turn.name_file(&FileName::Removed { path });
    }
    let (DirectoryChange::File(new, _) | DirectoryChange::Move(_, new) | DirectoryChange::Name(_, new)) = change else {
        return;
    };
    let Ok(inode) = files.find(ROOT, new, false).and_then(|place| place.inode()) else { return };
    for (path, inode) in files.paths_below(inode, new) {
        if let Some(file) = files.disk_file(inode) {
            turn.name_file(&FileName::Given { file, size: files.size(inode), path: &path });
        }
    }
}

fn answer(written: Written) -> SyscallResult {
    match written {
        Written::Done => Ok(()),
        Written::Failed => Err(Errno::Io.into()),
        Written::Full => Err(Errno::NoSpace.into()),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_longest_write_fills_the_room() {
        for (most, room) in (0..20).flat_map(|most| (0..20).map(move |room| (most, room))) {
            assert_eq!(super::longest(most, |len| len <= room), most.min(room));
        }
        assert_eq!(super::longest(9, |_| false), 0);
    }
}
