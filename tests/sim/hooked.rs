//! Wraps the built-in Raft node so that a test can run its own code before the node boots, gets a message or wakes up.
//!
//! A test implements [`Hooks`], and simulates a cluster with [`HookedEngine`].

use raftbox_abi::{Boot, Guest, Imports};
use raftbox_node::Node;
use raftbox_sim::engine::native::Native;

/// The added code, and its state.
pub(crate) trait Hooks: Clone + 'static {
    fn boot(imports: &mut impl Imports) -> Self;

    fn deliver(&mut self, _imports: &mut impl Imports, _datagram: &[u8]) {}

    fn wake(&mut self, _imports: &mut impl Imports) {}
}

/// The engine that runs the node with some hooks.
pub(crate) type HookedEngine<H> = Native<Hooked<H>>;

#[derive(Clone)]
pub(crate) struct Hooked<H>(H, Node);

impl<H: Hooks> Guest for Hooked<H> {
    fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        Self(H::boot(imports), Node::boot(imports, boot))
    }

    fn deliver<I: Imports>(&mut self, imports: &mut I, from: u32, datagram: &[u8]) {
        self.0.deliver(imports, datagram);
        self.1.deliver(imports, from, datagram);
    }

    fn wake<I: Imports>(&mut self, imports: &mut I) {
        self.0.wake(imports);
        self.1.wake(imports);
    }

    fn request<I: Imports>(&mut self, imports: &mut I, client: u32, operation: u64, body: &[u8]) {
        self.1.request(imports, client, operation, body);
    }

    fn synced<I: Imports>(&mut self, imports: &mut I, ticket: u64, status: i32) {
        self.1.synced(imports, ticket, status);
    }
}
