//! The public interface of earlier releases to the model of a disk's unsynced writes. It forwards to the current model.
//!
//! The model follows the writes and syncs of one node. A write is *in doubt* until a sync has made it durable. The
//! *survivors* of a crash are the sectors of such writes that have reached the disk anyway.

use crate::scheduler::disks::survivors;
use raftbox_event::units::Ratio;
use raftbox_event::{Effect, NodeId, Survivor};
use raftbox_observe::unsynced;
use raftbox_scenario::step::{Kept, Survive};

/// The disk of one node, with the methods of earlier releases. raftbox itself uses [`unsynced::Unsynced`].
#[derive(Clone, Debug, Default)]
pub struct Unsynced {
    disk: unsynced::Unsynced,
}

impl Unsynced {
    /// Follows an effect of the node.
    pub fn observe(&mut self, effect: &Effect<'_>) {
        self.disk.observe(effect);
    }

    /// Completes the oldest sync: successfully, unless it `failed`.
    pub fn synced(&mut self, failed: bool) {
        self.disk.finish_sync(!failed);
    }

    /// The oldest sync was answered, and its writes are in doubt as before.
    pub fn answered(&mut self) {
        self.disk.skip_sync();
    }

    /// The node boots: its earlier writes are no longer in doubt.
    pub fn boots(&mut self) {
        self.disk.forget_unsynced();
    }

    /// Each file with the number of its bytes whose loss the node can detect.
    #[must_use]
    pub fn provable(&self) -> Vec<(u32, u64)> {
        self.disk.provable()
    }

    /// The survivors that a step chooses. The other writes are forgotten.
    pub fn chosen(&mut self, survive: Survive) -> Vec<Survivor> {
        let survivors = survivors::select(&self.disk, Kept::Named(survive));
        self.disk.forget_unsynced();
        survivors
    }

    /// Draws the survivors of a crash. The other writes are forgotten.
    pub fn survivors(&mut self, seed: u64, node: NodeId, boot: u32, survive: Ratio) -> Vec<Survivor> {
        let survivors = survivors::draw(&self.disk, seed, node, boot, survive);
        self.disk.forget_unsynced();
        survivors
    }
}
