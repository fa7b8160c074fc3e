//! Writes two sentences about a stalled disk for the *story*, the list of a run's important events: one when a sync has
//! taken too long, and one when the disk answers.
//!
//! [`DiskStalls`] finds the stalls. No event begins one, so the caller must also call `advance` as time passes.

use super::sentence::{OutlineRole, Story};
use crate::marks::Tone;
use crate::stalls::{DiskStalls, Stall};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Endpoint, Event, Micros, NodeId};
use raftbox_observe::{EventRef, Observed};

#[derive(Clone, Debug)]
pub(super) struct Disks {
    stalls: DiskStalls,
}

impl Disks {
    pub(super) fn new(disk: &raftbox_scenario::Disk) -> Self {
        Self { stalls: DiskStalls::new(disk) }
    }

    pub(super) fn is_stalled(&self, node: NodeId) -> bool {
        self.stalls.current().any(|stall| stall.node == node)
    }

    /// Time passes until `at`. Adds a sentence for each disk that has stalled by then.
    pub(super) fn advance(&mut self, at: Micros, story: &mut Story) {
        let limit = self.stalls.limit();
        for Stall { node, since } in self.stalls.advance(at) {
            let text = format!("{}'s disk stalls", Endpoint::of_node(node));
            let details = format!("it has not answered a sync for {}", seconds(limit));
            story
                .add_at(EventRef { at: since.at + limit, ..story.now() }, '✗', Tone::Bad, text)
                .explain(&details)
                .outlined_as(OutlineRole::Fault);
        }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story) {
        // A crash ends a stall too, and has its own sentence.
        if let Some(Stall { node, since }) = self.stalls.observe(observed)
            && matches!(observed.event, Event::Cause(Cause::Synced { .. }))
        {
            let name = Endpoint::of_node(node);
            let took = seconds(observed.at - since.at);
            story
                .add('✓', Tone::Good, format!("{name}'s disk answers again, after {took}"))
                .outlined_as(OutlineRole::Recovery);
        }
    }
}
