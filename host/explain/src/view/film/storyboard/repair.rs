//! The lines about repairs: a follower gets the entries that it missed while it was away, or that the network lost.
//!
//! No note reports a repair. So this file looks for the append that brings the entries, and for the answer that confirms them.

use super::writer::{Writer, lasts};
use crate::view::band::Fault;
use crate::view::film::line::{FilmLine, Weight, count};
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
    /// The event that brings the entries.
    pub(super) moment: EventRef,
    node: NodeId,
    /// The number of entries that the node missed.
    missed: u64,
    /// Whether the network lost them. Otherwise the node was away.
    was_lost: bool,
    /// From the leader's message to the node's answer.
    from: Micros,
    until: Micros,
}

/// The first repairs of a run, in order.
pub(super) fn repairs(recording: &Recording) -> Vec<Repair> {
    let mut all = Vec::new();
    for band in recording.tables().bands.all() {
        let Some(ended) = band.until else { continue };
        let repair = |node| after_absence(recording, node, ended);
        match band.fault {
            Fault::Down(node) | Fault::Paused(node) => all.extend(repair(node)),
            Fault::Split(_) => all.extend(recording.start().nodes().filter_map(|(node, _)| repair(node))),
            _ => {}
        }
    }
    let is_lost = |message: &&Message| {
        // The shape is slow to read, so it comes last.
        message.fates.first().is_some_and(|fate| fate.what == What::Lost)
            && matches!(message.shape(), Shape::Append(1..))
    };
    let lost: Vec<&Message> = recording.tables().messages.all().iter().filter(is_lost).take(FEW + 1).collect();
    if lost.len() <= FEW {
        all.extend(lost.into_iter().filter_map(|message| after_loss(recording, message)));
    }
    // One message may repair several losses.
    all.shared_sort_by_key(|repair| (repair.moment.event, repair.node));
    all.dedup_by(|next, kept| {
        let is_same = (next.moment.event, next.node) == (kept.moment.event, kept.node);
        if is_same && next.was_lost && kept.was_lost {
            kept.missed += next.missed;
        }
        is_same
    });
    all.truncate(SHOWN);
    all
}

/// The repair of a node that came back at `since`; `None` if it missed no committed entry.
fn after_absence(recording: &Recording, node: NodeId, since: EventRef) -> Option<Repair> {
    let commits = recording.tables().entries.commits();
    let committed = commits[..commits.partition_point(|commit| commit.moment.event < since.event)].last()?.index;
    let (append, prev) = appends_to(recording, node, since.at).next()?;
    if committed <= prev {
        return None;
    }
    let (moment, until) = (append.arrival()?, confirmed_at(recording, append, committed)?);
    Some(Repair { moment, node, missed: committed - prev, was_lost: false, from: append.sent.at, until })
}

/// The repair that brings the entries of a lost append.
fn after_loss(recording: &Recording, lost: &Message) -> Option<Repair> {
    let (Endpoint::Node(node), Shape::Append(missed)) = (lost.name.to, lost.shape()) else { return None };
    let lost_prev = lost.number("prev")?;
    let (append, _) = appends_to(recording, node, lost.sent.at + 1).find(|(_, prev)| *prev <= lost_prev)?;
    let (moment, until) = (append.arrival()?, confirmed_at(recording, append, lost_prev + missed)?);
    Some(Repair { moment, node, missed, was_lost: true, from: append.sent.at, until })
}

/// The next appends that bring entries to a node, each with the index before its entries.
fn appends_to(recording: &Recording, node: NodeId, since: Micros) -> impl Iterator<Item = (&Message, u64)> {
    let sent = recording.tables().messages.sent_between(since, since + WITHIN).iter();
    let arrived = sent.filter(move |message| message.name.to == Endpoint::Node(node) && message.arrival().is_some());
    let appends = arrived.filter(|message| matches!(message.shape(), Shape::Append(_)));
    appends.filter_map(|append| Some((append, append.number("prev")?)))
}

/// The time at which the leader learns that the receiver of an append has the log up to `last`. If it never does, this is
/// the arrival of the append.
fn confirmed_at(recording: &Recording, append: &Message, last: u64) -> Option<Micros> {
    let arrived = append.arrival()?.at;
    let mut answers = recording.tables().messages.sent_between(arrived, arrived + WITHIN).iter().filter(|answer| {
        (answer.name.from, answer.name.to) == (append.name.to, append.name.from)
            && answer.number("match").is_some_and(|index| index >= last)
    });
    Some(answers.find_map(Message::arrival).map_or(arrived, |confirmed| confirmed.at))
}

impl Writer<'_> {
    pub(super) fn repair(&mut self, repair: &Repair) -> FilmLine {
        let Repair { node, missed, was_lost, from, until, .. } = *repair;
        self.claim(from, until.max(from + 1), lasts::REPAIR);
        if !was_lost {
            // The leader may have written more since, so a number would differ from the one at the node.
            let text = format!("S{node} gets the entries that it missed.");
            let because =
                "The leader finds the last entry that both logs have, and sends all that follow (paper, 5.3).";
            return FilmLine::new(Weight::Must, text, "", because);
        }
        let entries = match missed {
            1 => "the entry".to_owned(),
            2..10 => format!("the {} entries", count(usize::try_from(missed).unwrap_or_default())),
            _ => format!("the {missed} entries"),
        };
        let more = if missed == 1 { "The leader sent it again." } else { "The leader sent them again." };
        let because =
            "A leader repeats what a server has not confirmed. So the network may lose any message (paper, 5.3).";
        FilmLine::new(Weight::Must, format!("S{node} gets {entries} after all."), more, because)
    }
}
