//! Reads folders and files of the machine, when a program first looks at them.

use super::disk::Entry;
use super::{Device, Files, Kind, NodeId, Place, ROOT};
use crate::errno::{Answer, Errno};
use std::collections::BTreeMap;
use std::path::Path;

impl Files {
    /// Creates all folders of an absolute path, and returns the last one.
    pub(crate) fn folders(&mut self, path: &str, now: u64) -> Answer<NodeId> {
        let mut at = ROOT;
        for name in path.split('/').filter(|name| !name.is_empty()) {
            let place = self.find(at, name, true)?;
            at = match place.node {
                Some(node) => node,
                None => self.create_folder(&place, now)?,
            };
        }
        Ok(at)
    }

    /// Shows a folder or a file of the machine at a path.
    pub(crate) fn mount(&mut self, path: &str, source: &Path, now: u64) -> Answer {
        let entry = self.disk.entry(source).ok_or(Errno::NoEntry)?;
        if entry.is_folder {
            self.mount_folder(path, source, now)
        } else {
            self.mount_file(path, source, entry.size, now)
        }
    }

    fn mount_folder(&mut self, path: &str, folder: &Path, now: u64) -> Answer {
        let node = self.folders(path, now)?;
        match &mut self.nodes[node].kind {
            Kind::Folder { source, .. } => *source = Some(folder.to_owned()),
            _ => return Err(Errno::NotFolder.into()),
        }
        Ok(())
    }

    fn mount_file(&mut self, path: &str, file: &Path, size: u64, now: u64) -> Answer {
        let (folder, name) = path.rsplit_once('/').ok_or(Errno::Invalid)?;
        let place = Place { folder: self.folders(folder, now)?, name: name.to_owned(), node: None };
        self.create(&place, Kind::File { bytes: Vec::new(), source: Some((file.to_owned(), size)) }, now)?;
        Ok(())
    }

    /// Creates a file in memory, with its folders.
    pub(crate) fn provide(&mut self, path: &str, bytes: &[u8], now: u64) -> Answer {
        let (folder, name) = path.rsplit_once('/').ok_or(Errno::Invalid)?;
        let folder = self.folders(folder, now)?;
        let place = self.find(folder, name, true)?;
        if place.node.is_none() {
            self.create(&place, Kind::File { bytes: bytes.to_owned(), source: None }, now)?;
        }
        Ok(())
    }

    /// Creates a device.
    pub(crate) fn provide_device(&mut self, name: &str, device: Device, now: u64) -> Answer {
        let folder = self.folders("/dev", now)?;
        let place = self.find(folder, name, true)?;
        if place.node.is_none() {
            self.create(&place, Kind::Device(device), now)?;
        }
        Ok(())
    }

    /// Lists the folder of the machine behind a folder, if that was not done yet. The names of the program hide those of
    /// the machine.
    pub(super) fn list(&mut self, folder: NodeId) {
        let Kind::Folder { source, .. } = &mut self.nodes[folder].kind else { return };
        let Some(source) = source.take() else { return };
        let now = self.nodes[folder].modified;
        for name in self.disk.names(&source) {
            let path = source.join(&name);
            let Some(entry) = self.disk.entry(&path) else { continue };
            let is_folder = entry.is_folder;
            let node = self.add(kind(entry, &path, folder), now);
            let Kind::Folder { entries, .. } = &mut self.nodes[folder].kind else { return };
            let mine = *entries.entry(name).or_insert(node);
            if mine == node {
                self.nodes[node].names = 1;
            } else if let (Kind::Folder { source, .. }, true) = (&mut self.nodes[mine].kind, is_folder) {
                // The program has this folder already, because something in it is provided.
                source.get_or_insert(path);
            }
        }
    }

    /// Reads the file of the machine behind a file, if that was not done yet.
    pub(super) fn read(&mut self, node: NodeId) {
        let Kind::File { bytes, source } = &mut self.nodes[node].kind else { return };
        if let Some((path, _)) = source.take() {
            *bytes = self.disk.read(&path);
        }
    }
}

fn kind(entry: Entry, path: &Path, parent: NodeId) -> Kind {
    match entry {
        Entry { link: Some(target), .. } => Kind::Link(target),
        Entry { is_folder: true, .. } => {
            Kind::Folder { entries: BTreeMap::new(), parent, source: Some(path.to_owned()) }
        }
        Entry { size, .. } => Kind::File { bytes: Vec::new(), source: Some((path.to_owned(), size)) },
    }
}
