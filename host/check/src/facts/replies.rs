//! Finds the event in which a vote or an acknowledgement has left its node.
//!
//! Some libraries only queue their replies, and the program sends them. Such a reply is a promise only if another node has heard it. It has
//! left at the latest with the newest packet of its machine that had arrived by then.

use super::groups::Step;
use super::machines::Machines;
use raftbox_abi::note::Role;
use raftbox_observe::EventRef;
use raftbox_observe::facts::Change;
use std::collections::{BTreeMap, BTreeSet};

/// The sender of a reply, its term, and the index of an acknowledgement or else the candidate.
type Reply<'a> = (&'a str, u64, Result<u64, &'a str>);

fn given<'a>(step: &Step<'a>) -> Option<Reply<'a>> {
    match step.change {
        Change::Vote { term, candidate } => Some((step.life.id, term, Err(candidate))),
        Change::Ack { term, index } => Some((step.life.id, term, Ok(index))),
        _ => None,
    }
}

fn heard<'a>(step: &Step<'a>) -> Option<Reply<'a>> {
    let Change::Heard { from, term, index } = step.change else { return None };
    Some((from, term, index.ok_or(step.life.id)))
}

/// Whether the steps show a member without facts: a node hears a reply that nobody has given, or answers a leader that nobody is.
pub(super) fn lack_a_node(steps: &[Step<'_>]) -> bool {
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
pub(super) fn add_departures(steps: &mut Vec<Step<'_>>, machines: &Machines) {
    let (mut queued, mut departures) = (BTreeMap::new(), Vec::new());
    let mut starts: BTreeMap<&str, Vec<EventRef>> = BTreeMap::new();
    for step in steps.iter() {
        if let Change::Start(_) = step.change {
            starts.entry(step.life.id).or_default().push(step.moment);
        } else if let Some(reply) = given(step) {
            let departure = Step { decided: Some(step.moment.event), ..*step };
            if step.life.start.queues_replies {
                queued.insert(reply, departure);
            } else {
                departures.push(departure);
            }
        } else if let Some(reply) = heard(step).and_then(|reply| queued.remove(&reply)) {
            let before = |moment: EventRef| EventRef { event: moment.event - 1, ..moment };
            let packet = machines.of(reply.life.machine).newest_packet(step.moment.event);
            let packet = packet.filter(|sent| *sent > reply.moment && reply.life.machine != step.life.machine);
            let restart = starts[reply.life.id].iter().find(|start| **start > reply.moment);
            let moment = packet.unwrap_or(before(step.moment)).min(before(*restart.unwrap_or(&step.moment)));
            departures.push(Step { moment, ..reply });
        }
    }
    steps.extend(departures);
    steps.sort_by_key(|step| step.moment.event);
}
