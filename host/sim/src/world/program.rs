//! The hardware of a program's machine: its network, its disk and its clocks.
//!
//! A *program* is an ordinary server or client. The crate `raftbox-programs` simulates Linux for it, with paths,
//! descriptors and TCP. That kernel calls these methods during a [`Turn`], one call into the machine. At this level
//! there are only datagrams, numbered machines and numbered files: the same as for Raft nodes that are written for
//! raftbox.
//!
//! The methods record two kinds of events:
//!
//! - An *effect* is an action of the program, such as a write. A crash can be injected right after it. The method then
//!   returns [`Stop`], and the caller must end the turn, and with it the program.
//! - A *note* only informs the checkers and the reports. No injected crash can follow it.
//!
//! The scheduler can send a program three kinds of commands. A *lever* makes its Raft library act, for example take a
//! snapshot. An *order* is a request that the built-in client must send. A *census* is a report of the resources that
//! the program uses at the end of a run.
//!
//! All times are in microseconds since the start of the run.

use super::turn::Turn;
use crate::engine::{Host as _, Stop};
use raftbox_abi::boundary::status;
use raftbox_event::{
    Connection, DATAGRAM, Decision, DiskEncounter, Effect, Endpoint, FailedLookup, FileCall, FileName, Lever,
    LookupFailure, NAMES_FILE, Order, SyncScope, SyncedBytes, Work, is_client, is_server,
};
use raftbox_observe::census::{self, Census};
use raftbox_observe::roster::Roster;

const PAGE_SIZE: usize = 4096;
const ZERO_PAGE: [u8; PAGE_SIZE] = [0; PAGE_SIZE];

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

impl Turn {
    /// Lets the injector decide the fault of a disk operation. Returns the offset at which a write lands, or the
    /// failure. A truncation has no `write_offset`, and gets 0.
    fn try_disk_operation(&mut self, write_offset: Option<u64>) -> Result<u64, Written> {
        match self.decide_disk_fault(write_offset) {
            Some(Decision::Failed { status: status::FULL }) => Err(Written::Full),
            Some(Decision::Failed { .. }) => Err(Written::Failed),
            Some(Decision::Misdirected { to }) => Ok(to),
            _ => Ok(write_offset.unwrap_or_default()),
        }
    }

    /// Performs a write that cannot fail any more. The program asked for `offset`, and the event shows that one. The
    /// bytes land at `actual_offset`, which differs if a fault has misdirected the write.
    fn write_and_record(&mut self, file: u32, offset: u64, actual_offset: u64, bytes: &[u8]) -> Result<(), Stop> {
        let disk = &mut self.context().disk;
        disk.write(file, actual_offset, bytes);
        disk.drop_overwritten();
        if actual_offset != offset {
            disk.has_misdirected = true;
            disk.metadata.suspect_file(file);
        }

        let node = self.node();
        let len = u32::try_from(bytes.len()).map_err(|_| Stop::Forbidden("a write has more than 4 GiB".into()))?;
        let hash = raftbox_abi::hash(bytes);
        self.record_effect(&Effect::Write { node, file, offset, len, hash })
    }

    /// Returns the number of the machine's boot, from 1.
    pub fn boot_number(&mut self) -> u32 {
        self.context().boot
    }

    /// Returns the members of the cluster.
    pub fn roster(&self) -> &Roster {
        &self.roster
    }

    /// Returns the arguments for the next command of the operator, the client that changes the members.
    pub fn operator_args(&self) -> impl Iterator<Item = &str> {
        self.operator_args.split('\0')
    }

    /// Returns the time on the monotonic clock of the machine, which may drift and never jumps.
    pub fn monotonic_now(&mut self) -> u64 {
        let world_time = self.world_time;
        self.context().steady.local(world_time)
    }

    /// Sends a datagram to another machine. The network may lose it.
    pub fn send_datagram(&mut self, to: u32, datagram: &[u8]) -> Result<(), Stop> {
        // A message from or to a client normally names one of its operations. `DATAGRAM` says that this one has none.
        let has_client = is_client(to) || is_client(self.node());
        let operation = if has_client { DATAGRAM } else { 0 };
        self.send_message(Endpoint::of_node(to), operation, datagram)
    }

    /// Records a change of a connection to a port.
    pub fn record_connection(&mut self, peer: u32, port: u16, change: Connection) -> Result<(), Stop> {
        let node = self.node();
        self.record_effect(&Effect::Connection { node, peer, port, change })
    }

    /// Returns the whole content of a file, with its unsynced writes.
    pub fn read_file(&mut self, file: u32) -> Vec<u8> {
        let disk = &mut self.context().disk;
        let mut bytes = vec![0; usize::try_from(disk.len(file)).expect("it is in memory")];

        // Most of a preallocated file is zero. Skip those pages, since memory that is never written costs nothing.
        let mut page = ZERO_PAGE;
        for (offset, destination) in (0..).step_by(PAGE_SIZE).zip(bytes.chunks_mut(PAGE_SIZE)) {
            disk.read(file, offset, &mut page);
            if page != ZERO_PAGE {
                destination.copy_from_slice(&page[..destination.len()]);
            }
        }
        bytes
    }

    /// Gives a file its first content, which is durable.
    pub fn provide_file(&mut self, file: u32, bytes: &[u8]) {
        self.context().disk.provide(file, bytes);
    }

    /// Writes to a file, not yet durably. An injected fault can fail the write, or misdirect it without an error.
    pub fn write_file(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<Written, Stop> {
        let actual_offset = match self.try_disk_operation(Some(offset)) {
            Ok(actual_offset) => actual_offset,
            Err(failure) => return Ok(failure),
        };
        self.write_and_record(file, offset, actual_offset, bytes)?;
        Ok(Written::Done)
    }

    /// Writes the part of a failed write that still had room.
    pub fn write_part(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<(), Stop> {
        self.write_and_record(file, offset, offset, bytes)
    }

    /// Whether any write is not durable yet.
    pub fn has_unsynced(&mut self) -> bool {
        let (operation_count, _bytes) = self.context().disk.unsynced();
        operation_count > 0
    }

    /// Lets the next sync save data that failed syncs have given up. `is_wanted` gets its file and its offset.
    pub fn retry_failed_writes(&mut self, is_wanted: &dyn Fn(u32, u64) -> bool) {
        self.context().disk.retry_failed_writes(is_wanted);
    }

    /// Sets whether a sync saves all of each page that was written, also if the file was truncated before a failed
    /// sync.
    pub fn set_saves_whole_pages(&mut self, saves: bool) {
        self.context().disk.saves_whole_pages = saves;
    }

    /// Sets whether the disk forgets old versions of bytes that are written again and again without a sync.
    pub fn set_forgets_overwritten(&mut self, forgets: bool) {
        // The disk counts the bytes that remain after each clean-up. Without that count, it never cleans up.
        self.context().disk.kept_bytes = if forgets { Some(0) } else { None };
    }

    /// Sets whether the machine has the limits of programs, which end the run, or those of guests, which trap.
    pub fn set_has_program_limits(&mut self, has_them: bool) {
        self.context().has_program_limits = has_them;
    }

    /// Returns the bytes of data that the disk holds, durable or not. This takes time in proportion to the result.
    pub fn disk_data_bytes(&mut self) -> u64 {
        self.context().disk.data_bytes()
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
        self.write_and_record(NAMES_FILE, offset, offset, bytes)
    }

    /// Erases the journal of names from `len` on, durably. No write may be unsynced.
    pub fn cut_names(&mut self, len: u64) {
        self.context().disk.cut_durable(NAMES_FILE, len);
    }

    /// Sets the length of a file, not yet durably. `grows` says whether the file gets longer.
    pub fn truncate_file(&mut self, file: u32, len: u64, grows: bool) -> Result<Written, Stop> {
        match self.try_disk_operation(None) {
            Ok(_) => {}
            // A file can shrink on a full disk.
            Err(Written::Full) if !grows => {}
            Err(failure) => return Ok(failure),
        }

        let node = self.node();
        self.context().disk.truncate(file, len);
        self.record_effect(&Effect::Truncate { node, file, len })?;
        Ok(Written::Done)
    }

    /// Starts a sync of the files in `scope`, or of some `bytes` of one file. Returns its number, which the disk's
    /// answer repeats.
    pub fn sync_file(&mut self, mut scope: SyncScope, bytes: SyncedBytes) -> Result<u64, Stop> {
        let node = self.node();

        // The event of a sync has no field for a range. So if this one leaves out some writes, a note gives its range.
        let partial_range = self.context().disk.partial_sync_range(scope.file(), bytes);
        if let Some(range) = partial_range {
            let (kind, body) = range.encode();
            self.step.effect(&Effect::Note { node, kind, body: &body });
            scope = scope.part();
        }

        let sync = self.context().disk.sync_scope(scope, partial_range.unwrap_or(SyncedBytes::ALL));
        self.record_effect(&scope.effect(node, sync))?;
        Ok(sync)
    }

    /// Records the path of a file as a note.
    pub fn note_file_name(&mut self, name: &FileName<'_>) {
        let node = self.node();
        let (kind, body) = name.encode();
        self.step.effect(&Effect::Note { node, kind, body: &body });
    }

    /// Records as a note that the program has run into a fault of its disk.
    pub fn note_disk(&mut self, note: DiskEncounter) {
        let node = self.node();
        self.step.effect(&note.effect(node));
    }

    /// Records as a note which file the program has just failed to change.
    pub fn note_failed_write(&mut self, file: u32) {
        let node = self.node();
        self.step.effect(&DiskEncounter::failed_write(node, &file.to_le_bytes()));
    }

    /// Counts a call on a file. Returns whether a fault makes it fail, and records that as a note.
    pub fn call_fails(&mut self, call: FileCall) -> bool {
        // The count includes the failing call, and 0 means that no failure is planned.
        let remaining = &mut self.context().calls_until_failure[call as usize];
        let fails = *remaining == 1;
        *remaining = remaining.saturating_sub(1);
        if fails {
            self.note_disk(match call {
                FileCall::Read => DiskEncounter::FailedRead,
                FileCall::Open => DiskEncounter::FailedOpen,
            });
        }
        fails
    }

    /// Records as a note that a lookup of another server's name has run into a fault.
    pub fn note_failed_lookup(&mut self, peer: u32, failure: LookupFailure) {
        let node = self.node();
        let (kind, body) = FailedLookup { node, peer, failure }.encode();
        self.step.effect(&Effect::Note { node, kind, body: &body });
    }

    /// Records a *fact* as a note: a line in which the program's Raft library reports a step, such as a vote.
    pub fn note_fact(&mut self, text: &[u8]) {
        let node = self.node();
        self.step.effect(&Effect::Note { node, kind: raftbox_observe::facts::NOTE, body: text });
    }

    /// Returns the lever with this number in this boot, from 0. A transfer has the library's ID of the successor.
    pub fn lever(&mut self, number: usize) -> Option<(Lever, &str)> {
        let pulled = self.context().inbox.levers.get(number)?;
        Some((pulled.lever, &pulled.successor_id))
    }

    /// Records as a note that the program has performed the lever with this number, unless a note says so already.
    pub fn note_lever(&mut self, number: usize) {
        let node = self.node();
        let Some(pulled) = self.context().inbox.levers.get_mut(number) else { return };
        if !std::mem::replace(&mut pulled.is_performed, true) {
            let encoded = pulled.lever.encode();
            self.step.effect(&Lever::note(node, &encoded));
        }
    }

    /// Whether a lever stalls this work now. The program asks right before that work, so the lever then counts as
    /// performed.
    pub fn must_wait(&mut self, work: Work) -> bool {
        let Some(number) = self.context().inbox.stalling_lever(work) else { return false };
        self.note_lever(number);
        true
    }

    /// Notes that the program writes this number of bytes to a socket.
    pub fn note_send(&mut self, size: u64) {
        let context = self.context();
        context.largest_send = context.largest_send.max(size);
    }

    /// Whether the run has asked for a census since the last call.
    pub fn take_census_request(&mut self) -> bool {
        std::mem::take(&mut self.context().inbox.wants_census)
    }

    /// Reports a census as a note, with the largest write to a socket.
    pub fn note_census(&mut self, census: Census) {
        let node = self.node();
        let body = Census { socket_write: self.context().largest_send, ..census }.encode();
        self.step.effect(&Effect::Note { node, kind: census::NOTE, body: &body });
    }

    /// Returns the orders that have arrived since the last call.
    pub fn take_orders(&mut self) -> Vec<Order> {
        std::mem::take(&mut self.context().inbox.orders)
    }

    /// Returns the seed for the remaining choices of the program, if the run has got another one since the last call.
    pub fn take_seed(&mut self) -> Option<u64> {
        let context = self.context();
        if !context.is_reseeded {
            return None;
        }
        context.is_reseeded = false;
        Some(context.stream.number())
    }

    /// Whether the failpoint with this number fires, so that the program takes its rare path. Clients have no faults.
    pub fn failpoint_fires(&mut self, failpoint: u32) -> bool {
        is_server(self.node()) && self.chance(failpoint)
    }

    /// Records a printed line.
    pub fn print(&mut self, line: &[u8]) -> Result<(), Stop> {
        let node = self.node();
        self.counts.printed_lines += 1;
        self.record_effect(&Effect::Printed { node, line })
    }

    /// Records that the program has ended by itself. Its machine stays on.
    pub fn exit(&mut self, code: u32) -> Result<(), Stop> {
        let node = self.node();
        self.context().has_exited = true;
        self.record_effect(&Effect::Exited { node, code })
    }
}
