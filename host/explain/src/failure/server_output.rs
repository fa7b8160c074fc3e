//! Chooses the lines for a violation in the output of servers: two leaders, two states, a falling term, or an
//! assertion.
//!
//! A checker has compared printed lines, and the violation, a [`Breach`], has a *clue* for each. The output does not
//! say why they disagree. So the *account*, the short explanation of the failure, quotes them, and adds the usual
//! causes: snapshots, restarts, elections and damaged disks. Most of these are [`DescribedIncident`]s, the sentences
//! about faults and changes of state.
//!
//! The [`Chain`] collects the lines of the account, and has room for only a few. So the most important ones come first.

use super::chain::{Chain, quote_output};
use super::snapshots;
use crate::account_line::{ActionKind, Line};
use crate::evidence::{Category, DescribedIncident};
use crate::story::Topic;
use raftbox_check::{Breach, Clue, assertions};
use raftbox_event::{EventNumber, NodeId};
use std::ops::Range;

/// A printed line that a checker has read.
#[derive(Clone, Copy)]
struct ComparedLine {
    node: NodeId,
    event: EventNumber,
}

/// Adds the lines that the checker has compared, and the origin of each server's state.
pub(super) fn explain(chain: &mut Chain<'_>, breach: &Breach, culprit: NodeId) {
    let compared = compared_lines(breach, culprit);
    let violating = compared[compared.len() - 1];
    let between = compared[0].event..violating.event;

    if let Some(line) = quote_compared_line(chain, violating) {
        chain.add_violating_step(violating.node, line);
    }
    for &line in &compared {
        chain.add(quote_compared_line(chain, line));
    }

    // If the line breaks a rule by itself, the other servers do not matter.
    if breach.is_wrong_step {
        chain.add_restart(chain.last_restart(violating.node, &between));
        return;
    }

    // A line that another server has confirmed is right. Any other can come from the server's last snapshot or restart.
    let doubtful: Vec<_> = compared.into_iter().rev().filter(|line| !is_confirmed(breach, *line)).collect();
    for line in &doubtful {
        snapshots::add_reported_origin(chain, line.node, &(EventNumber::FIRST..line.event));
    }
    for line in &doubtful {
        snapshots::add_state_origin(chain, line.node, &(EventNumber::FIRST..line.event));
    }

    // A leader that was elected between the compared lines can have replaced an entry.
    let last_election = chain.last_election(between.end);
    chain.add_incident(last_election);
    chain.add_incident(chain.last_election(between.start));
    add_any_restart(chain, between.clone());
    if let Some(election) = last_election
        && election.event_number() > between.start
    {
        add_probable_votes(chain, election);
    }

    for ComparedLine { node, event } in doubtful {
        chain.add(chain.last_disk_damage(node, event));
        let since_start = chain.life_start(node, event)..event;
        chain.add(chain.last_problem_line(node, &since_start));
    }
}

/// Returns at least one line. The culprit's is the last.
fn compared_lines(breach: &Breach, culprit: NodeId) -> Vec<ComparedLine> {
    let mut lines = Vec::new();
    for clue in &breach.clues {
        if let Clue::Printed(node, event) = *clue {
            lines.push(ComparedLine { node, event });
        }
    }

    if lines.is_empty() {
        lines.push(ComparedLine { node: culprit, event: breach.event });
    }
    lines
}

/// Whether another server has printed the same state hash as this line, or as a later line of its server.
fn is_confirmed(breach: &Breach, line: ComparedLine) -> bool {
    breach.clues.iter().any(|clue| match *clue {
        Clue::Confirmed(node, until) => node == line.node && until >= line.event,
        _ => false,
    })
}

/// Quotes a line, and says whether its server led and which input it reacted to.
fn quote_compared_line(chain: &Chain<'_>, ComparedLine { node, event }: ComparedLine) -> Option<Line> {
    let printed = chain.line_printed_in(node, event)?;
    let mut line = match chain.incidents(event..event.next()).next() {
        // If the line is an assertion, its incident describes that in plain words. Prefer those to the raw line.
        Some(incident) if assertions::start(&printed.text).is_some() => incident.line(),
        _ => quote_output(printed),
    };

    if chain.last_role(node, event).is_some_and(|role| role.category == Category::Leads) {
        line = line.with_clauses(["it leads".into()]);
    }
    Some(chain.with_turn_input(line.with_action(ActionKind::Log)))
}

/// Adds the elections of a term that two servers have led.
pub(super) fn explain_two_leaders(chain: &mut Chain<'_>, term: u64) {
    let mut elections = chain
        .incidents(EventNumber::FIRST..EventNumber::MAX)
        .filter(|incident| incident.topic == Topic::Leadership { term: Some(term) });
    let Some(first) = elections.next() else { return };
    let last = elections.next_back().unwrap_or(first);

    // The restart comes first, so that `blame` picks its server as the probable cause, and not the second leader.
    add_any_restart(chain, first.event_number()..last.event_number());
    chain.add_violating_step(last.node, chain.with_turn_input(last.line().with_action(ActionKind::Log)));
    chain.add([chain.with_turn_input(first.line())]);

    add_probable_votes(chain, last);
    for election in [first, last] {
        chain.add_incident(state_before_election(chain, election));
    }
    chain.add(chain.cut_in_force(last.event_number()));
}

/// Adds the last restart of any server in some events. That server can have forgotten a vote or an entry.
fn add_any_restart(chain: &mut Chain<'_>, events: Range<EventNumber>) {
    let restart = chain.incidents(events).rfind(|incident| incident.category == Category::Restart);
    chain.blame(restart.map(|incident| incident.node));
    chain.add_restart(restart);
}

/// Returns the last restart or other state of a new leader, usually the start of its campaign.
fn state_before_election<'a>(chain: &Chain<'a>, election: &DescribedIncident) -> Option<&'a DescribedIncident> {
    chain.last_incident(election.node, &[Category::State, Category::Restart], election.event_number())
}

/// Adds the last message of each server to a new leader during its campaign. raftbox cannot tell whether it is a vote.
fn add_probable_votes(chain: &mut Chain<'_>, election: &DescribedIncident) {
    let evidence = chain.evidence;
    let campaign_start =
        state_before_election(chain, election).map_or(EventNumber::FIRST, DescribedIncident::event_number);
    let campaign = campaign_start..election.event_number();

    for voter in 1..=evidence.servers {
        let mut arrivals = evidence.traffic.arrived_in(&campaign);
        let last_message =
            arrivals.rfind(|message| message.has_data && message.from == voter && message.to == election.node);
        if let Some(message) = last_message {
            chain.add([message.line().with_clauses(["it is its last one before that election".into()])]);
        }
    }
}
