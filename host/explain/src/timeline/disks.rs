//! Stalled disks in the story: a sync takes much longer than the scenario says.

use super::sentence::{OutlineRole, Story};
use crate::marks::Tone;
use raftbox_event::sorted::Map;
use raftbox_event::units::seconds;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_observe::{EventRef, Observed};

/// The extra time that a sync may take before its disk counts as stalled.
const PATIENCE: Micros = 100_000;

/// The disk of a node that is up.
#[derive(Clone, Debug, Default)]
struct Syncs {
    /// The pending syncs, each with its start.
    open: Map<u64, Micros>,
    /// The start of the stall, if the story has a sentence about it.
    stalled: Option<Micros>,
    paused: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Disks {
    /// A sync that takes as long as this has stalled.
    slow: Micros,
    nodes: Map<NodeId, Syncs>,
}

impl Disks {
    pub(super) fn new(disk: &raftbox_scenario::Disk) -> Self {
        Self { slow: disk.slowest().saturating_add(PATIENCE), nodes: Map::default() }
    }

    pub(super) fn is_stalled(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|syncs| syncs.stalled.is_some())
    }

    /// Time passes until `at`. Adds a sentence for each disk that has stalled by then.
    pub(super) fn advance(&mut self, at: Micros, story: &mut Story) {
        for (node, syncs) in self.nodes.iter_mut() {
            let Some(since) = syncs.open.values().next().copied() else { continue };
            let noticed = since.saturating_add(self.slow);
            if noticed <= at && syncs.stalled.is_none() && !syncs.paused {
                syncs.stalled = Some(since);
                let text = format!("{}'s disk stalls", Endpoint::of_node(*node));
                let details = format!("it has not answered a sync for {}", seconds(self.slow));
                story
                    .add_at(EventRef { at: noticed, ..story.now() }, '✗', Tone::Bad, text)
                    .explain(&details)
                    .outlined_as(OutlineRole::Fault);
            }
        }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, story: &mut Story) {
        match observed.event {
            Event::Effect(Effect::Sync { node, sync, .. } | Effect::SyncFile { node, sync, .. }) => {
                self.nodes.or_default(*node).open.insert(*sync, observed.at);
            }
            Event::Cause(Cause::Synced { node, sync, .. }) => {
                let Some(syncs) = self.nodes.get_mut(node) else { return };
                if syncs.open.remove(sync).is_some()
                    && let Some(since) = syncs.stalled.take()
                {
                    let (name, took) = (Endpoint::of_node(*node), seconds(observed.at - since));
                    story
                        .add('✓', Tone::Good, format!("{name}'s disk answers again, after {took}"))
                        .outlined_as(OutlineRole::Recovery);
                }
            }
            Event::Cause(Cause::Pause { node }) => self.nodes.or_default(*node).paused = true,
            // The answers that came during the pause arrive now.
            Event::Cause(Cause::Resume { node }) => {
                let syncs = self.nodes.or_default(*node);
                syncs.paused = false;
                syncs.open.values_mut().for_each(|since| *since = observed.at);
            }
            Event::Cause(Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. })
            | Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node } | Effect::Exited { node, .. }) => {
                self.nodes.remove(node);
            }
            _ => {}
        }
    }
}
