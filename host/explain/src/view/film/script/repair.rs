//! Repairs: a node gets what it missed while it was away, or what the network lost.

use super::{ScriptLine, Weight, Writer, count, lasts};
use crate::view::band::Fault;
use crate::view::message::{Message, Shape, What};
use crate::view::{EventRef, Recording};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Endpoint, Micros, NodeId};

/// A repair that takes longer is not shown as one.
const WITHIN: Micros = 2_000_000;
/// The number of repairs that a film shows.
const SHOWN: usize = 4;
/// Where the network loses more appends with entries than that, a lost one is nothing special.
const FEW: usize = 3;

/// The repair of a log.
pub(super) struct Repair {
    node: NodeId,
    /// The number of entries that the node missed.
    missed: u64,
    /// Whether the network lost them. Otherwise the node was away.
    was_lost: bool,
    /// From the leader's message to the node's answer.
    from: Micros,
    until: Micros,
}

/// The first repairs, each with the event that brings the entries.
pub(super) fn repairs(recording: &Recording) -> Vec<(EventRef, Repair)> {
    let returns = recording.tables().bands.all().filter_map(|band| Some((&band.fault, band.until?)));
    let nodes: Vec<NodeId> = recording.start().nodes().map(|(node, _)| node).collect();
    let mut all = Vec::new();
    for (fault, since) in returns {
        match fault {
            Fault::Down(node) | Fault::Paused(node) => all.extend(after(recording, *node, since)),
            Fault::Split(_) => all.extend(nodes.iter().filter_map(|node| after(recording, *node, since))),
            _ => {}
        }
    }
    let is_lost = |message: &&Message| {
        // The shape is read from the message's words, so it comes last.
        message.fates.first().is_some_and(|fate| fate.what == What::Lost)
            && matches!(message.shape(), Shape::Append(1..))
    };
    let lost: Vec<&Message> = recording.tables().messages.all().iter().filter(is_lost).take(FEW + 1).collect();
    if lost.len() <= FEW {
        all.extend(lost.into_iter().filter_map(|message| again(recording, message)));
    }
    // One message may repair several losses.
    all.shared_sort_by_key(|(moment, repair)| (moment.event, repair.node));
    all.dedup_by(|(next, more), (moment, repair)| {
        let is_same = (next.event, more.node) == (moment.event, repair.node);
        if is_same && more.was_lost && repair.was_lost {
            repair.missed += more.missed;
        }
        is_same
    });
    all.truncate(SHOWN);
    all
}

/// The repair of a node that came back at `since`; `None` if it missed nothing.
fn after(recording: &Recording, node: NodeId, since: EventRef) -> Option<(EventRef, Repair)> {
    let commits = recording.tables().entries.commits();
    let passed = commits.partition_point(|commit| commit.moment.event < since.event);
    let committed = commits[..passed].last()?.index;
    let (message, prev, _) = arrivals(recording, node, since.at).next()?;
    let missed = committed.checked_sub(prev).filter(|missed| *missed > 0)?;
    repair(recording, message, node, committed, missed, false)
}

/// The message that brings the entries of a lost one.
fn again(recording: &Recording, lost: &Message) -> Option<(EventRef, Repair)> {
    let (Endpoint::Node(node), Shape::Append(entries)) = (lost.name.to, lost.shape()) else { return None };
    let first = lost.number("prev")?;
    let (message, ..) = arrivals(recording, node, lost.sent.at + 1).find(|(_, prev, _)| *prev <= first)?;
    repair(recording, message, node, first + entries, entries, true)
}

/// The next messages that bring entries to a node, each with the index before them, and their number.
fn arrivals(recording: &Recording, node: NodeId, since: Micros) -> impl Iterator<Item = (&Message, u64, u64)> {
    let sent = recording.tables().messages.sent_between(since, since + WITHIN).iter();
    sent.filter(move |message| message.name.to == Endpoint::Node(node)).filter_map(|message| match message.shape() {
        Shape::Append(entries) if arrival(message).is_some() => Some((message, message.number("prev")?, entries)),
        _ => None,
    })
}

fn arrival(message: &Message) -> Option<EventRef> {
    let arrives = |what| matches!(what, What::Arrives { .. });
    message.fates.iter().find(|fate| arrives(fate.what)).map(|fate| fate.moment)
}

/// The repair that begins with a message and ends when the node has confirmed the last index.
fn repair(
    recording: &Recording,
    message: &Message,
    node: NodeId,
    last: u64,
    missed: u64,
    was_lost: bool,
) -> Option<(EventRef, Repair)> {
    let brought = arrival(message)?;
    let answers = recording.tables().messages.sent_between(brought.at, brought.at + WITHIN).iter();
    let mut confirms = answers.filter(|answer| {
        (answer.name.from, answer.name.to) == (message.name.to, message.name.from)
            && answer.number("match").is_some_and(|index| index >= last)
    });
    let until = confirms.find_map(arrival).map_or(brought.at, |confirmed| confirmed.at);
    Some((brought, Repair { node, missed, was_lost, from: message.sent.at, until: until.max(brought.at) }))
}

impl Writer<'_> {
    pub(super) fn repaired(&mut self, repair: &Repair) -> ScriptLine {
        let Repair { node, missed, was_lost, from, until } = *repair;
        self.claim(from, until.max(from + 1), lasts::REPAIR);
        let entries = match missed {
            1 => "the entry".to_owned(),
            2..10 => format!("the {} entries", count(usize::try_from(missed).unwrap_or_default())),
            _ => format!("the {missed} entries"),
        };
        if was_lost {
            ScriptLine::new(
                Weight::Must,
                format!("S{node} gets {entries} after all."),
                if missed == 1 { "The leader sent it again." } else { "The leader sent them again." },
                "A leader repeats what a server has not confirmed. So the network may lose any message (paper, 5.3).",
            )
        } else {
            ScriptLine::new(
                Weight::Must,
                // The leader may have written more since, so a number would differ from the one at the node.
                format!("S{node} gets the entries that it missed."),
                "",
                "The leader finds the last entry that both logs have, and sends all that follow (paper, 5.3).",
            )
        }
    }
}
