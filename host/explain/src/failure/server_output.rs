//! Chooses the lines for a violation in the output of servers: two leaders, two states, a term that falls, or a false assertion.

use super::chain::{Chain, quoted};
use super::snapshots;
use crate::account_line::{ActionKind, Line};
use crate::incident::{Category, Incident};
use crate::timeline::Topic;
use raftbox_check::{Breach, Clue, assertions};
use raftbox_event::{EventNumber, NodeId};
use std::ops::Range;

/// Returns a line that a checker has read, with the input of its turn.
fn report(chain: &Chain<'_>, node: NodeId, event: EventNumber) -> Option<Line> {
    let printed = chain.printed(node, event)?;
    let mut line = match chain.incidents(event..event.next()).next() {
        // The story has an assertion in words.
        Some(incident) if assertions::start(&printed.text).is_some() => incident.line(),
        _ => quoted(printed),
    };
    if chain.role(node, event).is_some_and(|role| role.category == Category::Leads) {
        line = line.with(["it leads".into()]);
    }
    Some(chain.with_input(line.by(ActionKind::Log)))
}

/// Adds the elections of a term that two servers have led.
pub(super) fn add_elections(chain: &mut Chain<'_>, term: u64) {
    let all = chain
        .incidents(EventNumber::FIRST..EventNumber::MAX)
        .filter(|incident| incident.topic == Topic::Leadership { term: Some(term) });
    let (Some(first), Some(last)) = (all.clone().next(), all.clone().next_back()) else { return };
    add_any_restart(chain, first.event_number()..last.event_number());
    chain.show(last.node, chain.with_input(last.line().by(ActionKind::Log)));
    chain.add([chain.with_input(first.line())]);
    add_votes(chain, last);
    for Incident { node, entry, .. } in [first, last] {
        chain.add_incident(chain.last(*node, &[Category::State, Category::Restart], entry.event_number()));
    }
    chain.add(chain.cut(last.event_number()));
}

/// Adds the last restart of any server in some events. That server can have forgotten a vote or an entry.
fn add_any_restart(chain: &mut Chain<'_>, events: Range<EventNumber>) {
    let restart = chain.incidents(events).rfind(|incident| incident.category == Category::Restart);
    chain.blame(restart.map(|incident| incident.node));
    chain.add_restart(restart);
}

/// Adds the last message of each server to a new leader, since that has last reported another state.
fn add_votes(chain: &mut Chain<'_>, Incident { node, entry, .. }: &Incident) {
    let evidence = chain.evidence;
    let began = chain.last(*node, &[Category::State, Category::Restart], entry.event_number());
    let events = began.map_or(EventNumber::FIRST, Incident::event_number)..entry.event_number();
    chain.add((1..=evidence.servers).filter_map(|voter| {
        let message =
            evidence.traffic.arrived(&events).rfind(|one| one.has_data && (one.from, one.to) == (voter, *node))?;
        Some(message.line().with(["it is its last one before that election".into()]))
    }));
}

/// Adds the lines that the checker has compared, and the source of each server's state. The culprit's line is the last clue.
pub(super) fn add(chain: &mut Chain<'_>, breach: &Breach, culprit: NodeId) {
    let printed = |clue: &Clue| if let Clue::Printed(node, event) = *clue { Some((node, event)) } else { None };
    let mut all = Vec::from_iter(breach.clues.iter().filter_map(printed));
    if all.is_empty() {
        all.push((culprit, breach.event));
    }
    let (_, first) = all[0];
    let (node, event) = all[all.len() - 1];
    if let Some(line) = report(chain, node, event) {
        chain.show(node, line);
    }
    chain.add(Vec::from_iter(all.iter().filter_map(|(node, event)| report(chain, *node, *event))));
    if breach.is_wrong_step {
        return chain.add_restart(chain.restart(node, &(first..event)));
    }
    // A line that another server has confirmed is right. Any other can come from the server's last snapshot or restart.
    let is_confirmed = |&(node, event): &(NodeId, EventNumber)| {
        breach.clues.iter().any(|clue| matches!(*clue, Clue::Confirmed(of, until) if of == node && until >= event))
    };
    all.retain(|line| !is_confirmed(line));
    for &(node, event) in all.iter().rev() {
        snapshots::add(chain, node, &(EventNumber::FIRST..event));
    }
    for &(node, event) in all.iter().rev() {
        chain.add_state(node, &(EventNumber::FIRST..event));
    }
    let election = chain.election(event);
    chain.add_incident(election);
    chain.add_incident(chain.election(first));
    add_any_restart(chain, first..event);
    // A leader that was elected between the compared lines can have replaced an entry.
    if let Some(election) = election
        && election.event_number() > first
    {
        add_votes(chain, election);
    }
    for (node, event) in all.into_iter().rev() {
        chain.add(chain.damage(node, event));
        chain.add(chain.problem(node, &(chain.life_start(node, event)..event)));
    }
}
