//! Serves the programs of a cluster during their turns: the same network, disks, clocks and events as for guests.
//!
//! All times are in microseconds since the start of the run. Files and machines have numbers. Each effect may end the turn, and with it
//! the program.

use super::turn::Turn;
use crate::engine::{Host as _, Stop};
use raftbox_abi::boundary::status;
use raftbox_event::{
    Connection, DATAGRAM, Decision, DiskEncounter, Effect, Endpoint, FileName, NAMES_FILE, NodeId, SyncScope,
    SyncedBytes, is_client, is_server,
};
use raftbox_observe::roster::Roster;

const ZEROS: [u8; 4096] = [0; 4096];

/// The answer of a disk to a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Written {
    /// It worked.
    Done,
    /// The device failed.
    Failed,
    /// The disk is full.
    Full,
}

#[doc(hidden)]
impl Turn {
    fn node(&mut self) -> NodeId {
        self.context().node
    }

    /// Returns the offset at which a write lands, or the failure of the disk operation.
    fn place(&mut self, begins: Option<u64>) -> Result<u64, Written> {
        match self.operation(begins) {
            Some(Decision::Failed { status: status::FULL }) => Err(Written::Full),
            Some(Decision::Failed { .. }) => Err(Written::Failed),
            Some(Decision::Misdirected { to }) => Ok(to),
            _ => Ok(begins.unwrap_or_default()),
        }
    }

    fn write(&mut self, file: u32, offset: u64, at: u64, bytes: &[u8]) -> Result<(), Stop> {
        let node = self.node();
        self.context().disk.write(file, at, bytes);
        self.context().disk.drop_overwritten();
        if at != offset {
            self.context().disk.has_misdirected = true;
            self.metadata().suspect(file);
        }
        let len = u32::try_from(bytes.len()).map_err(|_| Stop::Forbidden("a write has more than 4 GiB".into()))?;
        let hash = raftbox_abi::hash(bytes);
        self.effect(&Effect::Write { node, file, offset, len, hash })
    }

    /// Returns the number of the machine's boot, from 1.
    pub fn boot(&mut self) -> u32 {
        self.context().boot
    }

    /// Returns the members of the cluster.
    pub fn roster(&self) -> &Roster {
        &self.roster
    }

    /// Returns the arguments that the operator has chosen for its program.
    pub fn command(&self) -> impl Iterator<Item = &str> {
        self.command.split('\0')
    }

    /// Returns the steady clock of the machine, which may drift and never jumps.
    pub fn steady(&mut self) -> u64 {
        let at = self.at;
        self.context().steady.local(at)
    }

    /// Sends a datagram to another machine. The network may lose it.
    pub fn send_datagram(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop> {
        let has_client = is_client(to) || is_client(self.node());
        self.send_message(Endpoint::of_node(to), if has_client { DATAGRAM } else { 0 }, datagram)
    }

    /// Records a change of a connection to a port.
    pub fn connection(&mut self, peer: u32, port: u16, change: Connection) -> Result<(), Stop> {
        let node = self.node();
        self.effect(&Effect::Connection { node, peer, port, change })
    }

    /// Returns what is on the disk of a file.
    pub fn read_file(&mut self, file: u32) -> Vec<u8> {
        let disk = &mut self.context().disk;
        let mut bytes = vec![0; usize::try_from(disk.len(file)).expect("it is in memory")];
        // Most of a reserved file is zero. Memory that is never written costs nothing.
        let mut page = ZEROS;
        for (offset, room) in (0..).step_by(page.len()).zip(bytes.chunks_mut(page.len())) {
            disk.read(file, offset, &mut page);
            if page != ZEROS {
                room.copy_from_slice(&page[..room.len()]);
            }
        }
        bytes
    }

    /// Gives a file its first content, which is durable.
    pub fn provide_file(&mut self, file: u32, bytes: &[u8]) {
        self.context().disk.provide(file, bytes);
    }

    /// Writes to a file.
    pub fn write_file(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<Written, Stop> {
        match self.place(Some(offset)) {
            Ok(at) => self.write(file, offset, at, bytes).map(|()| Written::Done),
            Err(failed) => Ok(failed),
        }
    }

    /// Writes the part of a failed write that still had room.
    pub fn write_part(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<(), Stop> {
        self.write(file, offset, offset, bytes)
    }

    /// Whether any write is not durable yet.
    pub fn has_unsynced(&mut self) -> bool {
        self.context().disk.unsynced().0 > 0
    }

    /// Lets the next sync save data that failed syncs have given up. `is_wanted` gets its file and its offset.
    pub fn retry_failed_writes(&mut self, is_wanted: &dyn Fn(u32, u64) -> bool) {
        self.context().disk.retry_failed_writes(is_wanted);
    }

    /// Sets whether a sync saves all of each page that was written, also if the file was truncated before a failed sync.
    pub fn save_whole_pages(&mut self, saves: bool) {
        self.context().disk.saves_whole_pages = saves;
    }

    /// Sets whether the disk forgets old versions of bytes that are written again and again without a sync.
    pub fn forget_overwritten(&mut self, forgets: bool) {
        self.context().disk.kept_bytes = forgets.then_some(0);
    }

    /// Returns the metadata on the disk.
    pub fn metadata(&mut self) -> &mut super::metadata::Metadata {
        &mut self.context().disk.metadata
    }

    /// Frees the unsynced data of a removed file.
    pub fn drop_unsynced(&mut self, file: u32) {
        self.context().disk.drop_unsynced(file);
    }

    /// Frees the files that no crash can bring back.
    pub fn free_files(&mut self, is_gone: &dyn Fn(u32) -> bool) {
        self.context().disk.free(is_gone);
    }

    /// Appends to the journal of names, which stores the directory entries. This works even on a full disk.
    pub fn write_names(&mut self, offset: u64, bytes: &[u8]) -> Result<(), Stop> {
        self.write(NAMES_FILE, offset, offset, bytes)
    }

    /// Sets the length of a file. A file can shrink on a full disk.
    pub fn truncate_file(&mut self, file: u32, len: u64, grows: bool) -> Result<Written, Stop> {
        match self.place(None) {
            Err(failed) if grows || failed != Written::Full => return Ok(failed),
            _ => {}
        }
        let node = self.node();
        self.context().disk.truncate(file, len);
        self.effect(&Effect::Truncate { node, file, len })?;
        Ok(Written::Done)
    }

    /// Starts a sync. Returns its number, which the disk's answer repeats.
    pub fn sync_file(&mut self, mut scope: SyncScope, bytes: SyncedBytes) -> Result<u64, Stop> {
        let (node, part) = (self.node(), self.context().disk.part_for(scope.file(), bytes));
        if let Some((kind, body)) = part.map(SyncedBytes::encode) {
            self.step.effect(&Effect::Note { node, kind, body: &body });
            scope = scope.part();
        }
        let sync = self.context().disk.sync_scope(scope, part.unwrap_or(SyncedBytes::ALL));
        self.effect(&scope.effect(node, sync))?;
        Ok(sync)
    }

    /// Records the path of a file. The program does not cause this note, so no injected crash can follow it.
    pub fn name_file(&mut self, name: &FileName<'_>) {
        let (node, (kind, body)) = (self.node(), name.encode());
        self.step.effect(&Effect::Note { node, kind, body: &body });
    }

    /// Records that the program has run into a fault of its disk. No injected crash can follow this note.
    pub fn note_disk(&mut self, note: DiskEncounter) {
        let node = self.node();
        self.step.effect(&note.effect(node));
    }

    /// Records a fact of a Raft node. No injected crash can follow this note.
    pub fn fact(&mut self, text: &[u8]) {
        let node = self.node();
        self.step.effect(&Effect::Note { node, kind: raftbox_observe::facts::NOTE, body: text });
    }

    /// Returns the seed for the remaining choices of the program, if the run has got another one since the last call.
    pub fn take_seed(&mut self) -> Option<u64> {
        let context = self.context();
        std::mem::take(&mut context.is_reseeded).then(|| context.stream.number())
    }

    /// Whether a failpoint fires. Clients have no faults.
    pub fn fires(&mut self, site: u32) -> bool {
        is_server(self.node()) && self.chance(site)
    }

    /// Records a printed line.
    pub fn print(&mut self, line: &[u8]) -> Result<(), Stop> {
        let node = self.node();
        self.prints += 1;
        self.effect(&Effect::Printed { node, line })
    }

    /// Records that the program has ended by itself.
    pub fn exit(&mut self, code: u32) -> Result<(), Stop> {
        let node = self.node();
        self.context().has_exited = true;
        self.effect(&Effect::Exited { node, code })
    }
}
