//! Finds slow disks and links: syncs and messages that take unusually long.
//!
//! No event says that a disk or a link is slow. Only the answer comes late. So a long wait becomes a band from its start.

use super::fault::{Band, Fault};
use crate::view::{EventRef, Seen};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Decision, Effect, Event, MessageName, Micros, NodeId};

/// A disk is stalled if a sync takes this long.
const SYNC_US: Micros = 50_000;
/// A link is slow if a message takes this long.
const MESSAGE_US: Micros = 100_000;

/// The pending syncs and messages.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    syncs: Map<(NodeId, u64), EventRef>,
    messages: Map<MessageName, EventRef>,
}

impl Waits {
    /// Takes the next event into account. Returns the long waits that it ends.
    pub(super) fn observe(&mut self, seen: &Seen<'_>) -> Vec<Band> {
        let moment = seen.moment();
        let ended = |fault, from| Some(Band { until: Some(moment), ..long_wait(fault, from, moment.at)? });
        let mut bands = Vec::new();
        match seen.observed.event {
            Event::Effect(Effect::Sync { node, sync, .. }) => drop(self.syncs.insert((*node, *sync), moment)),
            Event::Effect(Effect::Sent { message, .. }) => drop(self.messages.insert(*message, moment)),
            Event::Cause(Cause::Synced { node, sync, .. }) => {
                let Some(from) = self.syncs.remove(&(*node, *sync)) else { return bands };
                bands.extend(ended(Fault::Stalled(*node), from));
            }
            // A loss ends the wait too: a message that is lost and comes back later was not slow.
            Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => {
                let Some(from) = self.messages.remove(message) else { return bands };
                bands.extend(ended(Fault::Late((message.from, message.to)), from));
            }
            // A node that goes down no longer waits for its syncs.
            Event::Cause(Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. })
            | Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) => {
                for (_, from) in self.syncs.iter().filter(|((whose, _), _)| whose == node) {
                    bands.extend(ended(Fault::Stalled(*node), *from));
                }
                self.syncs.retain(|(whose, _), _| whose != node);
            }
            _ => {}
        }
        bands
    }

    /// The long waits at a time that have not ended.
    pub(super) fn at(&self, now: Micros) -> impl Iterator<Item = Band> {
        let syncs = self.syncs.iter().map(|((node, _), from)| (Fault::Stalled(*node), *from));
        let messages = self.messages.iter().map(|(name, from)| (Fault::Late((name.from, name.to)), *from));
        syncs.chain(messages).filter_map(move |(fault, from)| long_wait(fault, from, now))
    }
}

/// The band of a wait, without an end; `None` if the wait is not long at the time `now`.
fn long_wait(fault: Fault, from: EventRef, now: Micros) -> Option<Band> {
    let least = if matches!(fault, Fault::Stalled(_)) { SYNC_US } else { MESSAGE_US };
    if now.saturating_sub(from.at) < least { None } else { Some(Band { fault, from, until: None }) }
}
