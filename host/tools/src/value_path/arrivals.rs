//! Counts how often the bytes of a value have reached each server. A segment that TCP repeats counts once.

use super::search::Search;
use raftbox_event::{Cause, Effect, Event, EventNumber, MessageName, NodeId, is_server, names};
use raftbox_explain::evidence::DecidingValue;
use raftbox_observe::Observed;
use raftbox_observe::streams::{Stream, Streams};
use raftbox_sim::stacks::Events;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Arrivals {
    streams: Streams,
    delivered: BTreeSet<MessageName>,
}

impl Arrivals {
    /// Reads the deliveries up to `end`. Later packets still help to recognise a value.
    pub(super) fn collect(events: Events<'_>, end: EventNumber) -> Self {
        let mut arrivals = Self::default();
        let mut new_delivery = None;
        for (index, (at, event)) in (0..).zip(events) {
            match event {
                Event::Cause(Cause::Deliver { message, .. }) if index <= end.get() => {
                    new_delivery = arrivals.delivered.insert(message).then_some(message);
                }
                Event::Cause(_) => new_delivery = None,
                // The receiver was down.
                Event::Effect(Effect::Moot { .. }) if let Some(message) = new_delivery => {
                    arrivals.delivered.remove(&message);
                }
                Event::Effect(_) => arrivals.streams.observe(&Observed { index, at, event: &event, note: None }),
            }
        }
        arrivals
    }

    /// Returns the rest of a sentence that begins with the value, or `None` if no packet shows it.
    pub(super) fn describe(&self, search: &Search<'_>, value: &DecidingValue) -> Option<String> {
        let to_servers = self.streams.all.iter().filter(|stream| is_server(stream.to));
        let (from_peers, from_clients): (Vec<_>, Vec<_>) = to_servers.partition(|stream| is_server(stream.from));
        let by_clients = self.count(search, &from_clients).unwrap_or_default();
        let by_peers = self.count(search, &from_peers);
        let sees_peers = from_peers.is_empty() || by_peers.is_some() || search.has_control_in(&bytes_of(&from_peers));
        let by_peers = by_peers.unwrap_or_default();

        // A request can have the key far from a short value. Its answer still shows that it has arrived.
        let unseen_receiver = value.receiver.filter(|_| by_clients.is_empty());
        let mut parts = Vec::from_iter(unseen_receiver.map(|server| format!("S{server} from the client")));
        for (counts, sender) in [(&by_clients, "the client"), (&by_peers, "another server")] {
            if !counts.is_empty() {
                parts.push(format!("{} from {sender}", describe_counts(counts)));
            }
        }
        if parts.is_empty() || (by_clients.is_empty() && !sees_peers) {
            return None;
        }

        let mut text = format!("reached {}", parts.join(", and "));
        let has_got =
            |node| unseen_receiver == Some(node) || by_clients.contains_key(&node) || by_peers.contains_key(&node);
        let others = Vec::from_iter((1..=value.servers).filter(|node| !has_got(*node)));
        if !sees_peers {
            text += &format!("; raftbox cannot see it between the servers: {}", search.obstacles());
        } else if !others.is_empty() && (unseen_receiver.is_some() || !by_clients.is_empty()) {
            text += &format!(", but not {}", server_names(&others));
        }
        Some(text)
    }

    /// Returns the number of arrivals at each server, or `None` if the value was not even sent in these streams.
    fn count(&self, search: &Search<'_>, streams: &[&Stream]) -> Option<BTreeMap<NodeId, usize>> {
        let mut candidates = Vec::new();
        for stream in streams {
            for found in search.candidates(&search.target, &stream.bytes) {
                let segment = stream.segments_with(found.bytes.end - 1).next().expect("each byte was in a segment");
                candidates.push((stream, found, segment.sent.number()));
            }
        }
        let sightings = Vec::from_iter(candidates.iter().map(|(_, found, sent)| (&found.form, *sent)));
        let forms = search.trusted_forms(&search.target, &sightings, &bytes_of(streams));

        let mut counts = BTreeMap::new();
        for (stream, found, _) in candidates.iter().filter(|(_, found, _)| forms.contains(&found.form)) {
            let has_arrived = |offset| stream.segments_with(offset).any(|one| self.delivered.contains(&one.message));
            if has_arrived(found.bytes.start) && has_arrived(found.bytes.end - 1) {
                *counts.entry(stream.to).or_default() += 1;
            }
        }
        (!forms.is_empty()).then_some(counts)
    }
}

fn bytes_of<'a>(streams: &[&'a Stream]) -> Vec<&'a [u8]> {
    streams.iter().map(|stream| &stream.bytes[..]).collect()
}

pub(super) fn server_names(servers: &[NodeId]) -> String {
    names(servers.iter().map(|node| format!("S{node}")))
}

/// Returns a text such as `S1 and S3 once and S2 twice`.
fn describe_counts(counts: &BTreeMap<NodeId, usize>) -> String {
    let mut servers_by_count: BTreeMap<usize, Vec<NodeId>> = BTreeMap::new();
    for (server, count) in counts {
        servers_by_count.entry(*count).or_default().push(*server);
    }
    names(servers_by_count.iter().map(|(count, servers)| match count {
        1 => format!("{} once", server_names(servers)),
        2 => format!("{} twice", server_names(servers)),
        _ => format!("{} {count} times", server_names(servers)),
    }))
}
