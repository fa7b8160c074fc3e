//! Follows the state of a program back through its snapshot: who restored it, who installed it, and who took it.

use super::chain::Chain;
use crate::account_line::{ActionKind, Line};
use crate::evidence::Output;
use crate::phrases::{installs, takes_snapshot};
use raftbox_event::{EventNumber, NodeId, is_server};
use raftbox_observe::facts::{Change, RaftFact};
use std::ops::Range;

/// The most lines about one snapshot.
const STEPS_MAX: usize = 3;

/// A fact, with its machine and its event.
type Reported<'a> = (&'a Output, RaftFact<'a>);

/// Returns the facts about states before an event, the latest first.
fn facts_before<'a>(chain: &Chain<'a>, event: EventNumber) -> impl Iterator<Item = Reported<'a>> + Clone + use<'a> {
    let earlier = chain.evidence.state_facts.iter().rev().filter(move |output| output.moment.number() < event);
    earlier.filter_map(|output| Some((output, RaftFact::read(&output.text).ok()?)))
}

/// Returns the fact from which a node has the snapshot that it restores or installs.
fn origin<'a>(chain: &Chain<'a>, &(output, fact): &Reported<'a>) -> Option<Reported<'a>> {
    let wanted = match fact.change {
        Change::Start(start) => start.snapshot,
        Change::Install { index, .. } => index,
        _ => return None,
    };
    let mut copies = facts_before(chain, output.moment.number()).filter(|(_, other)| {
        other.group == fact.group
            && matches!(other.change, Change::Snapshot { index, .. } | Change::Install { index, .. } if index == wanted)
    });
    if matches!(fact.change, Change::Start(_)) {
        return copies.find(|(other, _)| other.node == output.node);
    }

    // Several servers can have a snapshot up to one index, but only a leader sends it.
    let mut of_peers = copies.filter(|(other, _)| other.node != output.node);
    let leader = chain.election(output.moment.number()).map(|election| election.node);
    of_peers.clone().find(|(other, _)| Some(other.node) == leader).or_else(|| of_peers.next())
}

fn line((output, fact): Reported<'_>) -> Option<Line> {
    let words = match fact.change {
        Change::Start(start) if start.snapshot > 0 => format!("starts from its snapshot up to {}", start.snapshot),
        Change::Install { index, term, .. } => installs(index, term),
        Change::Snapshot { index, term } => takes_snapshot(index, term),
        _ => return None,
    };
    Some(Line::new(output.moment, '·', &format!("S{} {words}", output.node)).by(ActionKind::Step))
}

/// Adds the way of the snapshot from which a server has its state, if its facts say that it got that state in some events.
pub(super) fn add(chain: &mut Chain<'_>, node: NodeId, events: &Range<EventNumber>) {
    let last = facts_before(chain, events.end)
        .take_while(|(output, _)| events.contains(&output.moment.number()))
        .find(|(output, fact)| output.node == node && !matches!(fact.change, Change::Snapshot { .. }));
    let mut lines = Vec::from_iter(std::iter::successors(last, |step| origin(chain, step)).map_while(line));

    // The servers that only passed it on matter least.
    if lines.len() > STEPS_MAX {
        lines.drain(STEPS_MAX - 1..lines.len() - 1);
    }
    chain.add(lines);
}

/// For servers without facts: returns the last line about a snapshot from the server whose snapshot `node` has logged in an event.
pub(super) fn logged_origin(chain: &Chain<'_>, node: NodeId, event: EventNumber) -> Option<Line> {
    if !chain.evidence.state_facts.is_empty() {
        return None;
    }

    // A server that has heard from no other one can only have restored its own snapshot.
    let life = chain.life_start(node, event)..event;
    let has_heard =
        chain.evidence.traffic.arrived(&life).any(|one| one.to == node && is_server(one.from) && one.has_data);
    if has_heard {
        chain.snapshot(chain.election(event)?.node, &(EventNumber::FIRST..event))
    } else {
        chain.snapshot(node, &(EventNumber::FIRST..life.start))
    }
}
