//! Says which steps in the explanation of a failure raftbox has asked for, and which settings stop that.
//!
//! A *lever* is a request from raftbox to a server's Raft library: to take a snapshot, to transfer its leadership, or
//! to stall. It has two events: raftbox *pulls* the lever, and later the library reports that it has *performed* it.
//! A server that never does such a step by itself can fail only because of the lever, so the user must know.
//!
//! The [`Chain`] has the lines of the explanation. A *fact* is a step of Raft that a server has reported.

use super::chain::Chain;
use crate::account_line::Line;
use crate::evidence::DescribedIncident;
use crate::evidence::{Evidence, LeverEvent, Output};
use raftbox_event::{EventNumber, Lever, NodeId};
use raftbox_observe::facts::{Change, RaftFact};
use raftbox_scenario::FaultKind;
use std::ops::Range;

const ASKED: &str = "raftbox asked for it";

fn levers_of(evidence: &Evidence, node: NodeId, kind: FaultKind) -> impl DoubleEndedIterator<Item = &LeverEvent> {
    evidence.levers.iter().filter(move |step| step.node == node && FaultKind::of_lever(step.lever) == kind)
}

/// Adds the request for a snapshot that a server had not finished at the end of its `life`, the time since its start.
pub(super) fn add_unfinished(chain: &mut Chain<'_>, node: NodeId, life: &Range<EventNumber>) {
    let last = levers_of(chain.evidence, node, FaultKind::Compact).rfind(|step| life.contains(&step.moment.number()));
    if let Some(pull) = last
        && !pull.is_performed
    {
        let text = pull.lever.describe_pull(&format!("S{node}"));
        chain.add([Line { is_fault: true, ..Line::new(pull.moment, '·', &text) }]);
    }
}

/// Whether a server has taken a snapshot after the pull of such a lever, and before it reported that as performed.
fn is_asked_snapshot(evidence: &Evidence, snapshot: &Output) -> bool {
    let levers = || levers_of(evidence, snapshot.node, FaultKind::Compact);
    let previous = levers().rfind(|step| step.moment < snapshot.moment);
    let next = levers().find(|step| step.moment > snapshot.moment);
    previous.is_some_and(|step| !step.is_performed) && next.is_some_and(|step| step.is_performed)
}

/// Whether an event is an election, and the first one after a transfer to its winner.
fn is_asked_election(chain: &Chain<'_>, event: EventNumber) -> bool {
    let Some(election) = chain.last_election(event.next()).filter(|election| election.event_number() == event) else {
        return false;
    };

    let previous_election = chain.last_election(event).map_or(EventNumber::FIRST, DescribedIncident::event_number);
    let mut levers =
        chain.evidence.levers.iter().filter(|step| (previous_election..event).contains(&step.moment.number()));
    let last_transfer = levers.rfind(|step| step.is_performed && matches!(step.lever, Lever::Transfer(_)));
    last_transfer.is_some_and(|transfer| transfer.lever == Lever::Transfer(election.node))
}

/// Marks the lines that raftbox has asked for. Returns a sentence for each kind of lever that can matter.
///
/// `stalls_work` says whether a lever made a server wait at the failure.
pub(super) fn mark_asked_steps(chain: &mut Chain<'_>, stalls_work: bool) -> Vec<String> {
    let evidence = chain.evidence;
    let facts_with = |is_wanted: fn(&Change<'_>) -> bool| {
        evidence
            .state_facts
            .iter()
            .filter(move |fact| RaftFact::read(&fact.text).is_ok_and(|fact| is_wanted(&fact.change)))
    };
    let snapshots = Vec::from_iter(facts_with(|change| matches!(change, Change::Snapshot { .. })));
    let asked_snapshots = Vec::from_iter(snapshots.iter().filter(|snapshot| is_asked_snapshot(evidence, snapshot)));

    let mut shows_snapshot = false;
    let mut shows_transfer = false;
    for index in 0..chain.lines.len() {
        let event = chain.lines[index].event_number();
        let is_snapshot = asked_snapshots.iter().any(|snapshot| snapshot.moment.number() == event);
        let is_transfer = is_asked_election(chain, event);
        if is_snapshot || is_transfer {
            chain.lines[index] = chain.lines[index].clone().with_clauses([ASKED.to_owned()]);
        }
        shows_snapshot |= is_snapshot || evidence.levers.iter().any(|step| step.moment.number() == event);
        shows_transfer |= is_transfer;
    }

    // A restored snapshot can have changed a server's state long before the lines of the account.
    let mut restores = facts_with(|change| match change {
        Change::Start(start) => start.snapshot > 0,
        _ => matches!(change, Change::Install { .. }),
    });
    let are_all_asked = !snapshots.is_empty() && asked_snapshots.len() == snapshots.len();
    let snapshot_words = if are_all_asked { "each snapshot so far" } else { "that snapshot" };
    let snapshots_matter = shows_snapshot || (are_all_asked && restores.next().is_some());

    // A setting such as `faults.compact = false` stops only random levers, and not those that a scenario lists as
    // steps.
    let mut sentences = Vec::new();
    for (kind, matters, words) in [
        (FaultKind::Compact, snapshots_matter, snapshot_words),
        (FaultKind::Transfer, shows_transfer, "that change of leader"),
        (FaultKind::Lag, stalls_work, "that stall"),
    ] {
        if matters && evidence.random_levers.contains(&kind) {
            sentences.push(format!("raftbox asked for {words}; `faults.{} = false` stops that", kind.key()));
        }
    }
    sentences
}
