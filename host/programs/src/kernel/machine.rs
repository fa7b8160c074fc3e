//! The interface from a program's kernel to its cluster: turns, output, disk and network.
//!
//! The machines of a cluster run one at a time, each for a *turn*: from an input until its program waits again. The
//! kernel keeps its files in memory, and reports each use to the machine, which has the disk. A test has no machine.
//!
//! | implementation | use |
//! |---|---|
//! | `engine::simulated` | all runs of clusters |
//! | `compat::v0_1_1::context` | saved runs of release 0.1.1 |
//!
//! The default methods mostly serve release 0.1.1, which lacks those features. A method that returns a
//! [`SyscallResult`] can also end the program, because the machine can crash during the call.

use crate::clock::Clock;
use crate::errno::SyscallResult;
use crate::files::mappings::Mapping;
use crate::files::{DirectoryChange, Files, InodeId, SyncRequest};
use crate::nanos::Nanos;
use crate::net::Network;
use crate::net::tcp::Ip;
use raftbox_event::{FileCall, Lever, LookupFailure, NodeId, Order, Resolution, Signal, Work};
use raftbox_observe::census::Census;
use raftbox_observe::host_line::MachineLimit;
use raftbox_observe::roster::Roster;
use raftbox_observe::setup_state::SetupState;
use std::any::Any;
use std::ops::Range;

/// The size of a disk and its free space, in bytes.
pub(crate) struct DiskSpace {
    pub(crate) total: u64,
    pub(crate) free: u64,
}

/// The data that the host holds for the files of a machine.
pub(crate) struct DiskData {
    pub(crate) bytes: u64,
    /// The most bytes that the host may hold.
    pub(crate) max: u64,
}

/// The lines of `/etc/hosts` for the cluster, before and after a change of addresses.
pub(crate) struct HostsChange {
    pub(crate) old: String,
    pub(crate) new: String,
}

/// The machine of a program.
pub(crate) trait Machine: Any + Send {
    // Turns.

    /// Ends a turn. The program continues at `until`, or at the next input.
    ///
    /// `printed` is the output that the kernel's console has collected during the turn.
    fn suspend(&mut self, now: Nanos, until: Nanos, printed: Vec<u8>) -> SyscallResult;

    /// Begins a turn, and returns its time.
    fn resume(&mut self, clock: &mut Clock) -> SyscallResult<Nanos>;

    /// Whether the program has worked so long that others must have their turn.
    fn is_turn_over(&self, _clock: &Clock) -> bool {
        false
    }

    /// Returns the number of events in the simulator's current step. It ties a recorded call stack to its event.
    fn event_count(&self) -> usize {
        0
    }

    // Output.

    /// Records printed bytes at once. Returns `false` if the kernel must keep them for [`Self::suspend`] instead.
    fn print(&mut self, _bytes: &[u8]) -> SyscallResult<bool> {
        Ok(false)
    }

    /// Prints a line of raftbox, also while the program is in the middle of one.
    fn print_host_line(&mut self, _line: &str) -> SyscallResult {
        Ok(())
    }

    /// Records that the program has reached a limit of the machine.
    fn record_limit(&mut self, _limit: MachineLimit) {}

    /// Records a *fact*: a report of a Raft node on its state, for the checkers.
    fn record_fact(&mut self, _text: &str) {}

    // The disk. A change of contents comes here before it happens in `files`, so the disk can reject it.

    /// Notes that the program reads or maps some bytes of a file, or lists a folder. A fault can have damaged them.
    fn note_read(&mut self, _files: &Files, _inode: InodeId, _bytes: Range<u64>) {}

    /// Counts a call on a file, and returns whether a fault lets it fail.
    fn call_fails(&mut self, _call: FileCall) -> bool {
        false
    }

    /// Writes to a file. Returns the number of written bytes, which is lower than requested if the disk fills up.
    fn write(
        &mut self,
        files: &mut Files,
        inode: InodeId,
        offset: u64,
        bytes: &[u8],
        clock: &mut Clock,
    ) -> SyscallResult<usize>;

    /// Writes back a part of a dirty page of a mapping. This write is never short.
    fn write_page(&mut self, _files: &mut Files, _inode: InodeId, _offset: u64, _bytes: &[u8]) -> SyscallResult {
        Ok(())
    }

    /// Notes that the program may have stored to a part of a mapping, even if no byte has changed.
    fn may_be_dirty(&mut self, _files: &Files, _part: &Mapping) {}

    /// Returns the figures for `statfs`, if the machine counts its space.
    fn disk_space(&mut self, _files: &mut Files) -> Option<DiskSpace> {
        None
    }

    /// Measures the data on the disk, if the machine can. This is slow.
    fn disk_data(&mut self) -> Option<DiskData> {
        None
    }

    /// Sets the length of a file, as `ftruncate` does.
    fn resize(&mut self, _files: &mut Files, _inode: InodeId, _len: u64) -> SyscallResult {
        Ok(())
    }

    /// Allocates space for some bytes of a file, as `fallocate` does.
    fn reserve(&mut self, _files: &mut Files, _inode: InodeId, _bytes: Range<u64>) -> SyscallResult {
        Ok(())
    }

    /// Stores the modification time that a file or folder has in `files`, for later boots.
    fn record_mtime(&mut self, _files: &Files, _inode: InodeId) {}

    /// Announces a `rename` or `unlink`, before its paths are checked. Only release 0.1.1 acts on it.
    fn before_rename_or_unlink(&mut self, _clock: &mut Clock) -> SyscallResult {
        Ok(())
    }

    /// Stores a change of a name or a mode, after it has happened in `files`.
    fn record_directory_change(&mut self, _files: &mut Files, _change: DirectoryChange) -> SyscallResult {
        Ok(())
    }

    /// Starts to make a file durable. Returns the id of the sync to wait for, or `None` if it is done already.
    fn sync(&mut self, files: &mut Files, request: SyncRequest, clock: &mut Clock) -> SyscallResult<Option<u64>>;

    /// Takes the result of a sync, if the disk has answered.
    fn take_sync_result(&mut self, _sync_id: u64) -> Option<SyscallResult> {
        None
    }

    /// Whether the result of a sync is ready to take. That result can be a failure.
    fn is_synced(&self, _sync_id: u64) -> bool {
        true
    }

    /// Whether writes to a file that was opened with `O_SYNC` wait for the disk.
    fn has_synchronous_writes(&self) -> bool {
        true
    }

    // The network, and other inputs of the cluster.

    /// Returns the sockets of the machine.
    fn network(&mut self) -> &mut dyn Network;

    /// Returns the members of the cluster.
    fn roster(&self) -> Option<&Roster> {
        None
    }

    /// Returns the state that the setup of the cluster shares with the built-in clients.
    fn setup_state(&mut self) -> Option<&mut SetupState> {
        None
    }

    /// Returns the update for `/etc/hosts`, if an address has changed since the last call.
    fn take_hosts_change(&mut self) -> Option<HostsChange> {
        None
    }

    /// Returns the other server with this address, and the result that this machine gets for its name. Returns `None`
    /// if no fault can hit that lookup.
    fn resolution_of(&mut self, _ip: Ip) -> Option<(NodeId, Resolution)> {
        None
    }

    /// Records that a lookup of another server's name has run into a fault.
    fn note_failed_lookup(&mut self, _peer: NodeId, _failure: LookupFailure) {}

    /// Returns the seed for the program's remaining random choices, if the run has got a new one since the last call.
    fn take_seed(&mut self) -> Option<u64> {
        None
    }

    /// Decides whether a failpoint fires now. That is a line which the program has marked for faults, with gofail.
    fn failpoint_fires(&mut self, _site: u32) -> bool {
        false
    }

    /// Returns the *lever* with this number in this boot, from 0. That is a request to the program's Raft library, such
    /// as to take a snapshot. A transfer of the leadership comes with the library's ID of the successor.
    fn lever(&mut self, _number: usize) -> Option<(Lever, &str)> {
        None
    }

    /// Records that the program has performed the lever with this number.
    fn note_lever(&mut self, _number: usize) {}

    /// Whether a lever stalls this kind of the library's work now.
    fn must_wait(&mut self, _work: Work) -> bool {
        false
    }

    /// Notes that the program writes this number of bytes to a socket.
    fn note_send(&mut self, _size: u64) {}

    /// Whether the simulator has asked for a *census* since the last call: a count of memory, tasks and descriptors.
    fn take_census_request(&mut self) -> bool {
        false
    }

    /// Records a census, with the figures that only the machine knows.
    fn record_census(&mut self, _files: &mut Files, _census: Census) {}

    /// Returns the *orders* since the last call: operations that the scenario asks the built-in client to send.
    fn take_orders(&mut self) -> Vec<Order> {
        Vec::new()
    }

    /// Returns the signal that has arrived since the last call.
    fn take_signal(&mut self) -> Option<Signal> {
        None
    }
}
