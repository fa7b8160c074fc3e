//! Finds the event in which a vote or an acknowledgement has left its node.
//!
//! Some libraries only queue their replies, and the program sends them. Such a reply is a promise only if another node has heard it. It has
//! left at the latest with the newest packet of its machine that had arrived by then.

use super::machines::Machines;
use super::step::FactStep;
use raftbox_abi::note::Role;
use raftbox_observe::EventRef;
use raftbox_observe::facts::Change;
use std::collections::{BTreeMap, BTreeSet};

/// A reply, as both its sender and its receiver report it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Promise<'a> {
    Vote { from: &'a str, term: u64, candidate: &'a str },
    Ack { from: &'a str, term: u64, index: u64 },
}

fn given<'a>(step: &FactStep<'a>) -> Option<Promise<'a>> {
    match step.change {
        Change::Vote { term, candidate } => Some(Promise::Vote { from: step.life.id, term, candidate }),
        Change::Ack { term, index } => Some(Promise::Ack { from: step.life.id, term, index }),
        _ => None,
    }
}

fn heard<'a>(step: &FactStep<'a>) -> Option<Promise<'a>> {
    match step.change {
        Change::Heard { from, term, index: None } => Some(Promise::Vote { from, term, candidate: step.life.id }),
        Change::Heard { from, term, index: Some(index) } => Some(Promise::Ack { from, term, index }),
        _ => None,
    }
}

/// Whether the steps show a member without facts: a node hears a reply that nobody has given, or answers a leader that nobody is.
pub(super) fn lack_a_node(steps: &[FactStep<'_>]) -> bool {
    let (mut replies, mut led) = (BTreeSet::new(), BTreeSet::new());
    steps.iter().any(|step| {
        replies.extend(given(step));
        match step.change {
            Change::Role { role: Role::Leader, term, .. } => drop(led.insert(term)),
            Change::Ack { term, .. } if !led.contains(&term) => return true,
            _ => {}
        }
        heard(step).is_some_and(|reply| !replies.contains(&reply))
    })
}

/// Adds a step for each reply that has left.
///
/// [Twins](super::twins) can give equal replies. If one of those is heard, it is unknown which has left, so none counts.
pub(super) fn add_departures(steps: &mut Vec<FactStep<'_>>, machines: &Machines, has_twins: bool) {
    // The only life that has given each reply.
    let mut givers = BTreeMap::new();
    let (mut queued, mut departures) = (BTreeMap::new(), Vec::new());
    let mut starts: BTreeMap<&str, Vec<EventRef>> = BTreeMap::new();
    for step in steps.iter() {
        if let Change::Start(_) = step.change {
            starts.entry(step.life.id).or_default().push(step.moment);
        } else if let Some(reply) = given(step) {
            let departure = FactStep { decided: Some(step.moment.number()), ..*step };
            let is_ambiguous = has_twins && {
                let giver = givers.entry(reply).or_insert(Some(step.life.began));
                giver.take_if(|began| *began != step.life.began);
                giver.is_none()
            };
            if !step.life.start.queues_replies {
                departures.push(departure);
            } else if is_ambiguous {
                queued.remove(&reply);
            } else {
                queued.insert(reply, departure);
            }
        } else if let Some(reply) = heard(step).and_then(|reply| queued.remove(&reply)) {
            let just_before = |moment: EventRef| EventRef { event: moment.event - 1, ..moment };
            let is_other_machine = reply.life.machine != step.life.machine;
            let left = match machines.history(reply.life.machine).newest_packet(step.moment.number()) {
                Some(sent) if is_other_machine && sent > reply.moment => sent,
                _ => just_before(step.moment),
            };
            // It has also left before the next start of its sender.
            let restart = starts[reply.life.id].iter().find(|start| **start > reply.moment && !has_twins);
            let moment = left.min(just_before(*restart.unwrap_or(&step.moment)));
            departures.push(FactStep { moment, ..reply });
        }
    }
    steps.extend(departures);
    steps.sort_by_key(|step| step.moment.number());
}
