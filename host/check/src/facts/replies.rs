//! Finds the event in which a vote or an acknowledgement has left its node: its *departure*.
//!
//! A node must save its state before it replies. But its *facts*, the lines in which it reports its steps, only show
//! when it has decided to reply. Some libraries then queue the reply, and the program sends it later. Such a reply
//! counts only if another node has heard it. It has left at the latest with the newest packet of its machine that had
//! arrived by then:
//!
//! ```text
//! event 10   S2 reports a vote for S1
//! event 14   S2 sends a packet, which arrives in event 17      <- the departure
//! event 16   S2 sends a packet, which arrives in event 21
//! event 18   S1 reports that it has heard the vote
//! ```

use super::machines::Machines;
use super::step::FactStep;
use raftbox_abi::note::Role;
use raftbox_observe::EventRef;
use raftbox_observe::facts::Change;
use std::collections::{BTreeMap, BTreeSet};

/// A reply, as both its sender and its receiver report it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reply<'a> {
    Vote { from: &'a str, term: u64, candidate: &'a str },
    Ack { from: &'a str, term: u64, index: u64 },
}

fn reply_given<'a>(step: &FactStep<'a>) -> Option<Reply<'a>> {
    match step.change {
        Change::Vote { term, candidate } => Some(Reply::Vote { from: step.life.id, term, candidate }),
        Change::Ack { term, index } => Some(Reply::Ack { from: step.life.id, term, index }),
        _ => None,
    }
}

fn reply_heard<'a>(step: &FactStep<'a>) -> Option<Reply<'a>> {
    match step.change {
        Change::Heard { from, term, index: None } => Some(Reply::Vote { from, term, candidate: step.life.id }),
        Change::Heard { from, term, index: Some(index) } => Some(Reply::Ack { from, term, index }),
        _ => None,
    }
}

/// Whether the steps show a member that reports no facts: a node hears a reply that nobody has given, or acknowledges
/// entries in a term that nobody leads.
pub(super) fn show_missing_node(steps: &[FactStep<'_>]) -> bool {
    let mut given_replies = BTreeSet::new();
    let mut led_terms = BTreeSet::new();
    for step in steps {
        given_replies.extend(reply_given(step));
        match step.change {
            Change::Role { role: Role::Leader, term, .. } => {
                led_terms.insert(term);
            }
            Change::Ack { term, .. } if !led_terms.contains(&term) => return true,
            _ => {}
        }
        if reply_heard(step).is_some_and(|reply| !given_replies.contains(&reply)) {
            return true;
        }
    }
    false
}

/// Adds a step for each reply that has left.
///
/// `has_twins` says that [different nodes have one ID](super::twins), and so can give equal replies. If one of those is
/// heard, it is unknown which has left, so none counts.
pub(super) fn add_departures(steps: &mut Vec<FactStep<'_>>, machines: &Machines, has_twins: bool) {
    // For each reply, the start of the only life that has given it. It is `None` if several have.
    let mut sole_senders = BTreeMap::new();
    let mut starts_by_id: BTreeMap<&str, Vec<EventRef>> = BTreeMap::new();
    let mut queued = BTreeMap::new();
    let mut departures = Vec::new();
    for step in steps.iter() {
        if step.is_start() {
            starts_by_id.entry(step.life.id).or_default().push(step.moment);
        } else if let Some(reply) = reply_given(step) {
            let mut is_ambiguous = false;
            if has_twins {
                let sole_sender = sole_senders.entry(reply).or_insert(Some(step.life.began));
                is_ambiguous = *sole_sender != Some(step.life.began);
                if is_ambiguous {
                    *sole_sender = None;
                }
            }

            let departure = FactStep { decided: Some(step.moment.number()), ..*step };
            if !step.life.start.queues_replies {
                departures.push(departure);
            } else if is_ambiguous {
                queued.remove(&reply);
            } else {
                queued.insert(reply, departure);
            }
        } else if let Some(reply) = reply_heard(step).and_then(|reply| queued.remove(&reply)) {
            // It has left before it was heard, and before the next start of its sender.
            let restart = starts_by_id[reply.life.id].iter().find(|start| **start > reply.moment && !has_twins);
            let deadline = just_before(*restart.unwrap_or(&step.moment));
            let moment = latest_send(&reply, step, machines).min(deadline);
            departures.push(FactStep { moment, ..reply });
        }
    }

    steps.extend(departures);
    steps.sort_by_key(|step| step.moment.number());
}

/// Returns the last moment at which a reply can have been sent, so that its receiver has it in the step `heard`.
fn latest_send(reply: &FactStep<'_>, heard: &FactStep<'_>, machines: &Machines) -> EventRef {
    let needs_packet = reply.life.machine != heard.life.machine;
    match machines.history(reply.life.machine).newest_packet(heard.moment.number()) {
        Some(sent) if needs_packet && sent > reply.moment => sent,
        _ => just_before(heard.moment),
    }
}

fn just_before(moment: EventRef) -> EventRef {
    EventRef { event: moment.event - 1, ..moment }
}
