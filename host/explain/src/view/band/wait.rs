//! Long waits: syncs that a disk does not answer, and messages that a link does not deliver.
//!
//! A slow disk or link has no event of its own, only a later answer. So a span begins where a wait began, if the wait
//! is longer than any in good times.

use super::{Band, Fault};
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
        let of_sync = |node| move |from| band(Fault::Stalled(node), from, moment, SYNC_US);
        match seen.observed.event {
            Event::Effect(Effect::Sync { node, sync, .. }) => drop(self.syncs.insert((*node, *sync), moment)),
            Event::Effect(Effect::Sent { message, .. }) => drop(self.messages.insert(*message, moment)),
            Event::Cause(Cause::Synced { node, sync, .. }) => {
                return self.syncs.remove(&(*node, *sync)).and_then(of_sync(*node)).into_iter().collect();
            }
            // A message that is lost and comes back later was not slow.
            Event::Cause(Cause::Deliver { message, .. } | Cause::Lose { message, .. }) => {
                let late = |from| band(Fault::Late((message.from, message.to)), from, moment, MESSAGE_US);
                return self.messages.remove(message).and_then(late).into_iter().collect();
            }
            Event::Cause(Cause::Crash { node } | Cause::Decide { node, decision: Decision::Crash, .. })
            | Event::Effect(Effect::Halted { node, .. } | Effect::Trapped { node }) => {
                let open = self.syncs.iter().filter(|((whose, _), _)| whose == node);
                let late = open.filter_map(|(_, from)| of_sync(*node)(*from)).collect();
                self.syncs.retain(|(whose, _), _| whose != node);
                return late;
            }
            _ => {}
        }
        Vec::new()
    }

    /// The long waits at a time that have not ended.
    pub(super) fn at(&self, now: Micros) -> impl Iterator<Item = Band> {
        let syncs = self.syncs.iter().map(|((node, _), from)| (Fault::Stalled(*node), *from, SYNC_US));
        let late =
            |(message, from): (&MessageName, &EventRef)| (Fault::Late((message.from, message.to)), *from, MESSAGE_US);
        let waiting = syncs.chain(self.messages.iter().map(late));
        let long = waiting.filter(move |(_, from, least)| now.saturating_sub(from.at) >= *least);
        long.map(|(fault, from, _)| Band { fault, from, until: None })
    }
}

/// The span of a wait, if it was long.
fn band(fault: Fault, from: EventRef, until: EventRef, least: Micros) -> Option<Band> {
    (until.at.saturating_sub(from.at) >= least).then_some(Band { fault, from, until: Some(until) })
}
