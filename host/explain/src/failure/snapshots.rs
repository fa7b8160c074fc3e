//! Follows the state of a program back through its snapshot: who restored it, who installed it, and who took it.
//!
//! Some programs report *facts*, steps of Raft in a fixed text form, which have the index of each snapshot. For the
//! others, this file searches the output for words such as "snapshot" and "install". It adds lines such as these to the
//! [`Chain`], which collects the short explanation of a failure:
//!
//! ```text
//! S1 takes a snapshot up to 40@2          the origin of the next line
//! S3 installs a snapshot up to 40@2       the origin of the next line
//! S3 starts from its snapshot up to 40    the search begins here
//! ```

use super::chain::{Chain, contains_any, quote_output};
use crate::account_line::{ActionKind, Line};
use crate::evidence::DescribedIncident;
use crate::evidence::Output;
use crate::phrases::{installs, takes_snapshot};
use raftbox_event::{EventNumber, Micros, NodeId, is_server};
use raftbox_observe::facts::{Change, RaftFact};
use std::ops::Range;

/// The most lines about one snapshot.
const STEPS_MAX: usize = 3;
/// A line with `snapshot` and one of these words says that a server takes its state from a snapshot.
const INSTALL_WORDS: [&str; 5] = ["install", "restor", "load", "recover", "appl"];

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
    let leader = chain.last_election(output.moment.number()).map(|election| election.node);
    of_peers.clone().find(|(other, _)| Some(other.node) == leader).or_else(|| of_peers.next())
}

fn fact_line((output, fact): Reported<'_>) -> Option<Line> {
    let words = match fact.change {
        Change::Start(start) if start.snapshot > 0 => format!("starts from its snapshot up to {}", start.snapshot),
        Change::Install { index, term, .. } => installs(index, term),
        Change::Snapshot { index, term } => takes_snapshot(index, term),
        _ => return None,
    };
    Some(Line::new(output.moment, '·', &format!("S{} {words}", output.node)).with_action(ActionKind::Step))
}

/// Adds the history of a server's snapshot, if its facts say that it took its state from one in `events`.
pub(super) fn add_reported_origin(chain: &mut Chain<'_>, node: NodeId, events: &Range<EventNumber>) {
    let last = facts_before(chain, events.end)
        .take_while(|(output, _)| events.contains(&output.moment.number()))
        .find(|(output, fact)| output.node == node && !matches!(fact.change, Change::Snapshot { .. }));
    let mut lines = Vec::from_iter(std::iter::successors(last, |step| origin(chain, step)).map_while(fact_line));

    // The servers that only passed it on matter least.
    if lines.len() > STEPS_MAX {
        lines.drain(STEPS_MAX - 1..lines.len() - 1);
    }
    chain.add(lines);
}

/// Adds the last snapshot that a server has taken itself, if that was in `events`.
///
/// A server can finish a snapshot of its own after it has installed a newer one, and the older one can then hide the
/// newer one. Such a pair is added even if it lies before `events`.
pub(super) fn add_own_snapshot(chain: &mut Chain<'_>, node: NodeId, events: &Range<EventNumber>) {
    let mut facts = facts_before(chain, events.end).filter(|(output, _)| output.node == node);
    let Some(last) = facts.next() else { return };
    let (output, RaftFact { change: Change::Snapshot { index: own_index, .. }, .. }) = last else { return };

    let newer_install =
        facts.next().filter(|(_, fact)| matches!(fact.change, Change::Install { index, .. } if index > own_index));
    if newer_install.is_some() || events.contains(&output.moment.number()) {
        chain.add([last].into_iter().chain(newer_install).filter_map(fact_line));
    }
}

/// Adds all that has given a server its state in `events`: a snapshot with its origin, and a restart with its stop.
pub(super) fn add_state_origin(chain: &mut Chain<'_>, node: NodeId, events: &Range<EventNumber>) {
    add_reported_origin(chain, node, events);

    // A library that reports facts also logs its snapshot, in the same instant. One line about it is enough.
    let reset = last_state_reset(chain, node, events).filter(|line| !reports_install_at(chain, node, line.at));
    let logged_install = reset.as_ref().and_then(|line| chain.line_printed_in(node, line.event_number()));
    chain.add(reset);
    chain.add_restart(chain.last_restart(node, events));
    if let Some(install) = logged_install {
        chain.add(logged_origin(chain, node, install.moment.number()));
    }
}

fn reports_install_at(chain: &Chain<'_>, node: NodeId, at: Micros) -> bool {
    facts_before(chain, EventNumber::MAX).any(|(output, fact)| {
        output.node == node && output.moment.at == at && matches!(fact.change, Change::Install { .. })
    })
}

/// Returns the last step in `events` that has replaced a server's state: a restart, or a later snapshot in its log.
pub(super) fn last_state_reset(chain: &Chain<'_>, node: NodeId, events: &Range<EventNumber>) -> Option<Line> {
    let restart = chain.last_restart(node, events);
    let life = restart.map_or(events.start, DescribedIncident::event_number)..events.end;
    let install =
        chain.output(node, &life).rfind(|line| contains_any(line, &["snapshot"]) && contains_any(line, &INSTALL_WORDS));
    match install {
        Some(line) => Some(chain.with_turn_input(quote_output(line).with_action(ActionKind::Log))),
        None => restart.map(DescribedIncident::line),
    }
}

/// Returns the last line of a server about any snapshot in `events`.
pub(super) fn last_mention(chain: &Chain<'_>, node: NodeId, events: &Range<EventNumber>) -> Option<Line> {
    let line = chain.output(node, events).rfind(|line| contains_any(line, &["snapshot"]))?;
    Some(quote_output(line).with_action(ActionKind::Log))
}

/// Returns the last line about a snapshot from the server whose snapshot `node` has logged in an event.
///
/// That is a guess, so it is only for servers without facts.
fn logged_origin(chain: &Chain<'_>, node: NodeId, event: EventNumber) -> Option<Line> {
    if !chain.evidence.state_facts.is_empty() {
        return None;
    }

    // A server that has heard from no other one can only have restored its own snapshot.
    let life = chain.life_start(node, event)..event;
    let has_heard = chain
        .evidence
        .traffic
        .arrived_in(&life)
        .any(|message| message.to == node && is_server(message.from) && message.has_data);
    if has_heard {
        last_mention(chain, chain.last_election(event)?.node, &(EventNumber::FIRST..event))
    } else {
        last_mention(chain, node, &(EventNumber::FIRST..life.start))
    }
}
