//! The causal past and future of an event: Lamport's happens-before. The web page's space-time diagram highlights both.
//!
//! Each node and each client has a lane of events. An event comes after the earlier events of its lane, and after the
//! start of each message that arrived there. So its past is each lane up to one event, and its future is each lane from
//! one event on. One pass over the arrivals of messages finds both.
//!
//! ```text
//! S1   0 ────── 5                 S1 sends in the events 0 and 5
//! S2      3 ── 4                  S2 gets the first message in 3, and sends in 4
//! S3              6 ──── 9        S3 gets that in 6, and the second message of S1 in 9
//! ```
//!
//! The past of event 4 is S1 up to 0, and S2 up to 4. Its future is S2 from 4 on, and S3 from 6 on.

use super::message::Messages;
use super::{Seen, lane};
use raftbox_event::{Cause, Endpoint, Event};
use std::collections::BTreeMap;

/// The arrival of a message: both events and both lanes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Arrival {
    sent: u64,
    from: Endpoint,
    arrives: u64,
    to: Endpoint,
}

/// The arrivals of a run, in order.
#[derive(Clone, Debug, Default)]
pub struct Arrivals(Vec<Arrival>);

/// The past and the future of an event, as bounds in each lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cone {
    /// In each lane, the last event of the past. In its own lane, this is the event itself.
    pub past: BTreeMap<Endpoint, u64>,
    /// In each lane, the first event of the future. In its own lane, this is the event itself.
    pub future: BTreeMap<Endpoint, u64>,
}

impl Cone {
    /// Whether an event in a lane is in the past, so it may have caused this one.
    #[must_use]
    pub fn is_past(&self, lane: Endpoint, event: u64) -> bool {
        self.past.get(&lane).is_some_and(|last| event <= *last)
    }

    /// Whether an event in a lane is in the future, so this one may have caused it.
    #[must_use]
    pub fn is_future(&self, lane: Endpoint, event: u64) -> bool {
        self.future.get(&lane).is_some_and(|first| event >= *first)
    }
}

impl Arrivals {
    /// The past and the future of an event in this lane.
    #[must_use]
    pub fn cone(&self, lane: Endpoint, event: u64) -> Cone {
        let (earlier, later) = self.0.split_at(self.0.partition_point(|arrival| arrival.arrives <= event));

        // If an arrival is in the past, then so is its send.
        let mut past = BTreeMap::from([(lane, event)]);
        for Arrival { sent, from, arrives, to } in earlier.iter().rev() {
            if past.get(to).is_some_and(|last| arrives <= last) {
                past.entry(*from).and_modify(|last| *last = (*last).max(*sent)).or_insert(*sent);
            }
        }

        // If a send is in the future, then so is its arrival.
        let mut future = BTreeMap::from([(lane, event)]);
        for Arrival { sent, from, arrives, to } in later {
            if future.get(from).is_some_and(|first| sent >= first) {
                future.entry(*to).and_modify(|first| *first = (*first).min(*arrives)).or_insert(*arrives);
            }
        }
        Cone { past, future }
    }

    /// Takes the next event into account.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, messages: &Messages) {
        let Event::Cause(Cause::Deliver { message, .. }) = seen.observed.event else { return };
        if seen.moot.is_none()
            && let Some(to) = lane(seen.observed.event)
            && let Some(sent) = messages.get(*message).map(|message| message.sent.event)
        {
            self.0.push(Arrival { sent, from: message.from, arrives: seen.observed.index, to });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_past_goes_back_over_messages_and_the_future_forward() {
        let node = Endpoint::Node;
        let arrival = |sent, from, arrives, to| Arrival { sent, from: node(from), arrives, to: node(to) };
        // S1 sends at 0, S2 gets it at 3 and sends at 4, S3 gets that at 6; S1 sends another at 5, S3 gets it at 9.
        let arrivals = Arrivals(vec![arrival(0, 1, 3, 2), arrival(4, 2, 6, 3), arrival(5, 1, 9, 3)]);
        let cone = arrivals.cone(node(2), 4);
        assert_eq!(cone.past, BTreeMap::from([(node(1), 0), (node(2), 4)]));
        assert_eq!(cone.future, BTreeMap::from([(node(2), 4), (node(3), 6)]));
        assert!(cone.is_past(node(1), 0) && !cone.is_past(node(1), 1) && !cone.is_past(node(3), 0));
        assert!(cone.is_future(node(3), 9) && !cone.is_future(node(3), 5) && !cone.is_future(node(1), 9));
        assert_eq!(arrivals.cone(node(3), 9).past, BTreeMap::from([(node(1), 5), (node(2), 4), (node(3), 9)]));
    }
}
