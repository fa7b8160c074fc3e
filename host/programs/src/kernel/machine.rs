//! The machine of a program in a cluster, as the calls of the program use it.
//!
//! | implementation | use |
//! |---|---|
//! | `engine::simulated` | all runs of clusters |
//! | `compat::v0_1_1::context` | saved runs of release 0.1.1 |

use crate::clock::Clock;
use crate::errno::SyscallResult;
use crate::files::mappings::Mapping;
use crate::files::{DirectoryChange, Files, InodeId, SyncRequest};
use crate::nanos::Nanos;
use crate::net::Network;
use raftbox_event::Signal;
use raftbox_observe::roster::Roster;
use std::any::Any;
use std::ops::Range;

/// The machine of a program.
pub(crate) trait Machine: Any + Send {
    /// Ends a turn. The program continues at `until`, or at the next input.
    fn suspend(&mut self, now: Nanos, until: Nanos, printed: Vec<u8>) -> SyscallResult;
    /// Begins a turn, and returns its time.
    fn resume(&mut self, clock: &mut Clock) -> SyscallResult<Nanos>;
    /// Whether the program has worked so long that others must have their turn.
    fn is_turn_over(&self, _clock: &Clock) -> bool {
        false
    }
    /// Returns the number of events in the current step.
    fn events(&self) -> usize {
        0
    }
    /// Prints bytes now. Returns `false` if the output is passed on at the end of the turn.
    fn print(&mut self, _bytes: &[u8]) -> SyscallResult<bool> {
        Ok(false)
    }
    /// Prints a line of raftbox, also while the program is in the middle of one.
    fn say(&mut self, _line: &str) -> SyscallResult {
        Ok(())
    }

    /// Records a fact of a Raft node.
    fn fact(&mut self, _text: &str) {}

    /// The program reads or maps some bytes of a file, or lists a folder.
    fn read(&mut self, _files: &Files, _node: InodeId, _bytes: Range<u64>) {}
    /// Writes to a file, before it changes in memory. Returns the number of bytes that had room.
    fn write(
        &mut self,
        files: &mut Files,
        inode: InodeId,
        offset: u64,
        bytes: &[u8],
        clock: &mut Clock,
    ) -> SyscallResult<usize>;
    /// Does the same for a part of a dirty page of a mapping.
    fn write_page(&mut self, _files: &mut Files, _node: InodeId, _offset: u64, _bytes: &[u8]) -> SyscallResult {
        Ok(())
    }
    /// The program may have stored to a part of a mapping, even if no byte has changed.
    fn may_be_dirty(&mut self, _files: &Files, _part: &Mapping) {}
    /// Returns the bytes of the disk, and those that are free.
    fn disk_space(&mut self, _files: &mut Files) -> Option<[u64; 2]> {
        None
    }
    /// Sets the length of a file, before it changes in memory.
    fn resize(&mut self, _files: &mut Files, _node: InodeId, _len: u64) -> SyscallResult {
        Ok(())
    }
    /// Takes room for some bytes of a file, before it grows in memory.
    fn reserve(&mut self, _files: &mut Files, _node: InodeId, _bytes: Range<u64>) -> SyscallResult {
        Ok(())
    }
    /// The time of a file or folder has changed.
    fn record_mtime(&mut self, _files: &Files, _node: InodeId) {}
    /// A name is about to change.
    fn before_rename_or_unlink(&mut self, _clock: &mut Clock) -> SyscallResult {
        Ok(())
    }
    /// Names have changed.
    fn record_directory_change(&mut self, _files: &mut Files, _change: DirectoryChange) -> SyscallResult {
        Ok(())
    }
    /// Begins to make a file durable. Returns the number of the answer, or `None` if it is done.
    fn sync(&mut self, files: &mut Files, syncer: SyncRequest, clock: &mut Clock) -> SyscallResult<Option<u64>>;
    /// Takes the answer with this number, if it is there.
    fn take_sync_result(&mut self, _number: u64) -> Option<SyscallResult> {
        None
    }
    /// Whether the answer with this number is there.
    fn is_synced(&self, _number: u64) -> bool {
        true
    }
    /// Whether writes to a file that was opened with `O_SYNC` wait for the disk.
    fn has_synchronous_writes(&self) -> bool {
        true
    }

    /// Returns the sockets of the machine.
    fn network(&mut self) -> &mut dyn Network;
    /// Returns the members of the cluster.
    fn roster(&self) -> Option<&Roster> {
        None
    }
    /// Returns the old and the new lines of `/etc/hosts`, if an address has changed since the last call.
    fn take_hosts_change(&mut self) -> Option<[String; 2]> {
        None
    }
    /// Returns the seed for the remaining choices, if it has changed since the last call.
    fn take_seed(&mut self) -> Option<u64> {
        None
    }
    /// Whether a failpoint fires now.
    fn fires(&mut self, _site: u32) -> bool {
        false
    }
    /// Returns the signal that has arrived since the last call.
    fn take_signal(&mut self) -> Option<Signal> {
        None
    }
}
