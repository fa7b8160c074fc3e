//! Changes of files. Each goes to the files in memory, and to the disk if the machine has one.

use super::Kernel;
use crate::errno::Answer;
use crate::files::mappings::Mapping;
use crate::files::{InodeId, NameChange, Place, Syncer, event};
use std::ops::Range;

impl Kernel {
    /// Reports to the machine that the program reads or maps some bytes of a file, or lists a folder.
    pub(crate) fn note_read(&mut self, inode: InodeId, bytes: Range<u64>) {
        if let Some(machine) = &mut self.machine {
            machine.read(&self.files, inode, bytes);
        }
    }

    /// Writes to a file, and to the disk of the machine.
    pub(crate) fn write(&mut self, inode: InodeId, at: u64, bytes: &[u8]) -> Answer<usize> {
        let count = match &mut self.machine {
            Some(machine) => machine.write(&mut self.files, inode, at, bytes, &mut self.clock)?,
            None => bytes.len(),
        };
        self.kept.iter_mut().for_each(|kept| kept.written(inode));
        assert!(count <= bytes.len() && (count > 0 || bytes.is_empty()), "a write makes progress, or fails");
        self.files.report(inode, event::MODIFY);
        self.files.write(inode, at, &bytes[..count], self.date())?;
        self.touch(inode, self.date());
        Ok(count)
    }

    /// Writes back a part of a dirty page. It is in the cache already, so only a sync can fail.
    pub(crate) fn write_page(&mut self, inode: InodeId, at: u64, bytes: &[u8]) -> Answer {
        assert!(at + bytes.len() as u64 <= self.files.size(inode), "a write-back does not extend a file");
        if let Some(machine) = &mut self.machine {
            machine.write_page(&mut self.files, inode, at, bytes)?;
        }
        self.kept.iter_mut().for_each(|kept| kept.written(inode));
        self.files.write_page(inode, at, bytes, self.date())?;
        self.touch(inode, self.date());
        Ok(())
    }

    /// The program may have stored to a part of a mapping, even if no byte has changed.
    pub(crate) fn may_be_dirty(&mut self, part: &Mapping) {
        self.machine.iter_mut().for_each(|machine| machine.may_be_dirty(&self.files, part));
    }

    /// Returns the bytes of the machine's disk, and those that are free.
    pub(crate) fn room(&mut self) -> Option<[u64; 2]> {
        self.machine.as_mut()?.room(&mut self.files)
    }

    /// Sets the length of a file, also on the disk of the machine.
    pub(crate) fn resize(&mut self, inode: InodeId, len: u64) -> Answer {
        if let Some(machine) = &mut self.machine {
            machine.resize(&mut self.files, inode, len)?;
        }
        self.resized(inode, len)
    }

    /// Takes room for some bytes of a file, which grows up to their end.
    pub(crate) fn reserve(&mut self, inode: InodeId, bytes: Range<u64>) -> Answer {
        if let Some(machine) = &mut self.machine {
            machine.reserve(&mut self.files, inode, bytes.clone())?;
        }
        if bytes.end > self.files.size(inode) { self.resized(inode, bytes.end) } else { Ok(()) }
    }

    fn resized(&mut self, inode: InodeId, len: u64) -> Answer {
        self.kept.iter_mut().for_each(|kept| kept.written(inode));
        self.files.resize(inode, len, self.date())?;
        self.touch(inode, self.date());
        Ok(())
    }

    /// Sets the time of the last change, also on the disk of the machine.
    pub(crate) fn touch(&mut self, inode: InodeId, time: u64) {
        self.files.touch(inode, time);
        self.machine.iter_mut().for_each(|machine| machine.touched(&self.files, inode));
    }

    /// The program asks to replace or to remove a name.
    pub(crate) fn begin_rename(&mut self) -> Answer {
        self.machine.as_mut().map_or(Ok(()), |machine| machine.begin_rename(&mut self.clock))
    }

    fn renamed(&mut self, change: NameChange) -> Answer {
        match &mut self.machine {
            Some(machine) => machine.renamed(&mut self.files, change),
            None => Ok(()),
        }
    }

    /// Creates an empty file.
    pub(crate) fn create_file(&mut self, place: &Place) -> Answer<InodeId> {
        let inode = self.files.create_file(place, self.date())?;
        self.renamed(NameChange::File(self.files.path_of(place), 0))?;
        Ok(inode)
    }

    /// Creates a folder.
    pub(crate) fn create_folder(&mut self, place: &Place) -> Answer<InodeId> {
        let inode = self.files.create_folder(place, self.date())?;
        self.renamed(NameChange::Folder(self.files.path_of(place)))?;
        Ok(inode)
    }

    /// Sets the rights of a file or a folder, one of whose names is `place`.
    pub(crate) fn set_mode(&mut self, inode: InodeId, place: Option<&Place>, mode: u16) -> Answer {
        if self.files.inode(inode).mode == mode {
            return Ok(());
        }
        self.files.set_mode(inode, mode);
        if self.machine.is_none() {
            return Ok(());
        }
        let path = place.map(|place| self.files.path_of(place)).or_else(|| self.files.path_to(inode));
        path.map_or(Ok(()), |path| self.renamed(NameChange::Mode(path, mode)))
    }

    /// Creates a symbolic link.
    pub(crate) fn create_link(&mut self, place: &Place, target: &str) -> Answer {
        self.files.create_link(place, target, self.date())?;
        self.renamed(NameChange::Link(self.files.path_of(place), target.to_owned()))
    }

    /// Creates a pipe with a name.
    pub(crate) fn create_pipe(&mut self, place: &Place) -> Answer<InodeId> {
        let inode = self.files.create_pipe(place, self.date())?;
        self.renamed(NameChange::Pipe(self.files.path_of(place)))?;
        Ok(inode)
    }

    /// Gives a file a second name.
    pub(crate) fn create_name(&mut self, old: &Place, new: &Place) -> Answer {
        self.files.create_name(old, new, self.date())?;
        self.renamed(NameChange::Name(self.files.path_of(old), self.files.path_of(new)))
    }

    /// Removes a name. `is_folder` says whether it must be the name of a folder.
    pub(crate) fn remove(&mut self, place: &Place, is_folder: bool) -> Answer {
        self.kept.iter_mut().for_each(|kept| kept.remove(&mut self.files, place));
        self.files.remove(place, is_folder, self.date())?;
        self.renamed(NameChange::Remove(self.files.path_of(place), is_folder))
    }

    /// Replaces a name.
    pub(crate) fn rename(&mut self, old: &Place, new: &Place) -> Answer {
        let old_path = self.files.path_of(old);
        self.files.rename(old, new, self.date())?;
        self.renamed(NameChange::Move(old_path, self.files.path_of(new)))
    }

    /// Begins to make a file durable. Returns the number of the answer, or `None` if it is done.
    pub(crate) fn sync(&mut self, syncer: Syncer) -> Answer<Option<u64>> {
        match &mut self.machine {
            Some(machine) => machine.sync(&mut self.files, syncer, &mut self.clock),
            None => Ok(None),
        }
    }

    /// Whether the disk has answered the sync with this number.
    pub(crate) fn is_synced(&self, number: u64) -> bool {
        self.machine.as_ref().is_none_or(|machine| machine.is_synced(number))
    }

    /// Takes that answer, if it is there.
    pub(crate) fn synced(&mut self, number: u64) -> Option<Answer> {
        self.machine.as_mut()?.synced(number)
    }
}
