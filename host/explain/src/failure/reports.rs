//! The lines for a violation in the output of servers: two leaders, two states, a term that falls, or a false assertion.

use super::chain::{Chain, quoted};
use super::{Action, Line};
use crate::evidence::{Category, Told};
use crate::timeline::Topic;
use raftbox_check::{Breach, Clue, assertions};
use raftbox_event::{Micros, NodeId, SERVERS_MAX};
use std::ops::Range;

/// The votes for a leader arrive within this time before its election.
const CAMPAIGN: Micros = 500_000;

/// Returns a line that a checker has read, with the input of its turn.
fn report(chain: &Chain<'_>, node: NodeId, event: u64) -> Option<Line> {
    let printed = chain.output(node, &(event..event + 1)).next()?;
    // The story has an assertion in words.
    let sentence = chain.story(event..event + 1).next().filter(|_| assertions::start(&printed.text).is_some());
    let mut line = sentence.map_or_else(|| quoted(printed), Told::line).by(Action::Log);
    let role = chain.last(node, &[Category::Leads, Category::State, Category::Restart], event);
    line.text += if role.is_some_and(|told| told.category == Category::Leads) { "; it leads" } else { "" };
    Some(chain.with_input(line))
}

/// Adds the elections of a term that two servers have led. A server that restarts between them can have forgotten its vote.
pub(super) fn add_elections(chain: &mut Chain<'_>, term: u64) {
    let all = chain.story(0..u64::MAX).filter(|told| told.topic == Topic::Leadership { term: Some(term) });
    let (Some(first), Some(last)) = (all.clone().next(), all.clone().next_back()) else { return };
    let line = |told: &Told| chain.with_input(told.line());
    let lines = [first, last].map(line);
    chain.add(lines.clone());
    if !mark_restart(chain, first.entry.event..last.entry.event) {
        chain.mark(last.node, lines[1].clone());
    }
    add_votes(chain, last);
    for Told { node, entry, .. } in [first, last] {
        chain.add(chain.last(*node, &[Category::State, Category::Restart], entry.event).map(Told::line));
    }
    chain.add(chain.cut(last.entry.event));
}

/// Marks the last restart of any server in some events. Returns whether there is one.
fn mark_restart(chain: &mut Chain<'_>, events: Range<u64>) -> bool {
    let restart = chain.story(events).rfind(|told| told.category == Category::Restart);
    restart.inspect(|restart| _ = chain.mark_state(restart.node, restart.line())).is_some()
}

/// Adds the last message of each server to a new leader during its campaign. Returns the last of these lines, with its sender.
fn add_votes(chain: &mut Chain<'_>, elected: &Told) -> Option<(NodeId, Line)> {
    let (evidence, Told { node, entry, .. }) = (chain.evidence, elected);
    let began = chain
        .last(*node, &[Category::State, Category::Restart], entry.event)
        .filter(|told| entry.at - told.entry.at < CAMPAIGN);
    let events = began.map_or(0, |told| told.entry.event)..entry.event;
    let recent = evidence
        .traffic
        .arrived(&events)
        .rev()
        .take_while(|one| one.arrived.is_some_and(|at| entry.at - at.at < CAMPAIGN));
    let vote = |voter: NodeId| {
        let message = recent.clone().find(|one| one.has_data && (one.from, one.to) == (voter, *node))?;
        let text =
            format!("S{voter} sends a message to S{node}{}; it is its last one before that election", message.gist());
        Some((voter, Line::new(message.sent, '→', &text).by(Action::Send)))
    };
    let votes = Vec::from_iter((1..=evidence.servers).filter_map(vote));
    chain.add(votes.iter().map(|(_, line)| line.clone()));
    votes.into_iter().max_by_key(|(_, line)| line.event)
}

/// Returns the step that has given a server the state of its line in an event, unless another server has `confirmed` a state since then.
fn state_source(chain: &Chain<'_>, node: NodeId, event: u64, confirmed: u64) -> Option<Line> {
    // Until it hears from another server, all its state comes from its disk.
    let life = chain.life_start(node, event)..event;
    let has_heard =
        chain.evidence.traffic.arrived(&life).any(|one| one.has_data && one.to == node && one.from <= SERVERS_MAX);
    chain.new_state(node, &(if has_heard { confirmed } else { confirmed.min(life.start) }..event))
}

/// Adds the lines that the checker has compared, and the source of each server's state. The culprit's line is the last clue.
pub(super) fn add(chain: &mut Chain<'_>, breach: &Breach, culprit: NodeId) {
    let printed = |clue: &Clue| if let Clue::Printed(node, event) = *clue { Some((node, event)) } else { None };
    let mut all = Vec::from_iter(breach.clues.iter().filter_map(printed));
    if all.is_empty() {
        all.push((culprit, breach.event));
    }
    let confirmed = |node: NodeId| {
        let own =
            |clue: &Clue| if let Clue::Confirmed(of, event) = *clue { (of == node).then_some(event) } else { None };
        breach.clues.iter().find_map(own).unwrap_or(0)
    };
    chain.add(Vec::from_iter(all.iter().filter_map(|(node, event)| report(chain, *node, *event))));
    // A line that another server has confirmed is right.
    let (first, doubtful) = (all[0], all.iter().rev().filter(|(node, event)| confirmed(*node) < *event));
    let source = |&(node, event): &(NodeId, u64)| Some((node, state_source(chain, node, event, confirmed(node))?));
    let election = chain.election(breach.event).filter(|told| told.entry.event > first.1 && breach.entry.is_some());
    match (doubtful.clone().filter(|_| breach.entry.is_some()).find_map(source), election) {
        (Some((node, line)), _) => {
            chain.mark_state(node, line).into_iter().for_each(|restart| chain.mark_replaced(restart));
        }
        // The entry was committed, so a server has lost it, or has voted for a log without it.
        (None, Some(elected)) if confirmed(first.0) >= first.1 => {
            let vote = add_votes(chain, elected);
            if !mark_restart(chain, first.1..elected.entry.event) {
                chain.mark(elected.node, chain.with_input(elected.line()));
                vote.into_iter().for_each(|(voter, line)| chain.mark(voter, line));
            }
        }
        (None, election) => {
            let (node, event) = if election.is_some() { first } else { all[all.len() - 1] };
            report(chain, node, event).into_iter().for_each(|line| chain.mark(node, line));
            let restart = chain.story(first.1..breach.event).rfind(|told| told.category == Category::Restart);
            chain.add(restart.map(Told::line));
        }
    }
    for (_, event) in &all {
        chain.add(chain.election(*event).map(Told::line));
    }
    for (node, event) in all.into_iter().rev() {
        let events = confirmed(node).min(event)..event;
        chain.add_state(node, &events);
        chain.add(chain.damage(node, event).filter(|line| events.contains(&line.event)));
        chain.add(chain.problem(node, &(events.start.max(chain.life_start(node, event))..event)));
    }
}
