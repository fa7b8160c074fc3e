//! The commands from the scheduler that wait for a *program*, an ordinary server or client on a simulated machine.
//!
//! The world adds a command to the machine's [`Inbox`], and the program fetches it later. A restart empties the inbox.
//!
//! - A *lever* makes the program's Raft library act: take a snapshot, transfer the leadership, or stall some [`Work`].
//! - An *order* is a request that raftbox's built-in client must send.
//! - A *census* is a report of the memory, tasks, descriptors and disk space that the program has at the end of a run.

// The page runs no programs, so nothing reads the inbox there.
#![cfg_attr(not(feature = "wasmtime"), allow(dead_code, reason = "only programs read it"))]

use raftbox_event::{Lever, Order, Work};

#[derive(Clone, Debug)]
pub(super) struct PulledLever {
    pub(super) lever: Lever,
    /// For a transfer, the ID by which the library knows the successor.
    pub(super) successor_id: String,
    pub(super) is_performed: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Inbox {
    /// All levers of the boot. None is removed, because each Raft node of a process reads all of them.
    pub(super) levers: Vec<PulledLever>,
    pub(super) orders: Vec<Order>,
    pub(super) wants_census: bool,
    /// For each kind of work, the index in `levers` of the lever that stalls it now.
    stalling_levers: [Option<usize>; Work::ALL.len()],
}

impl Inbox {
    pub(super) fn add_lever(&mut self, lever: Lever, successor_id: &str) {
        match lever {
            Lever::Stall(work) => self.stalling_levers[work as usize] = Some(self.levers.len()),
            Lever::Resume(work) => self.stalling_levers[work as usize] = None,
            Lever::Snapshot | Lever::Compact | Lever::Transfer(_) => {}
        }
        self.levers.push(PulledLever { lever, successor_id: successor_id.into(), is_performed: false });
    }

    /// Returns the index of the lever that stalls this work now.
    pub(super) fn stalling_lever(&self, work: Work) -> Option<usize> {
        self.stalling_levers[work as usize]
    }
}
