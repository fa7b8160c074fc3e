//! The levers and orders that wait for a program. They end with its boot.
//!
//! A *lever* is an action of the program's Raft library, and an *order* an operation of the built-in client.
//! `raftbox_event` describes both.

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
    /// For each kind of work, the number of the lever that lets it wait now.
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

    /// Returns the number of the lever that lets this work wait now.
    pub(super) fn stalling_lever(&self, work: Work) -> Option<usize> {
        self.stalling_levers[work as usize]
    }
}
