//! Says which steps of an account raftbox has asked for, and names the keys that stop them.
//!
//! A *lever* makes a server's Raft library take a snapshot, hand over, or wait. A server that never does that by itself
//! can fail only because of the lever.

use super::chain::Chain;
use crate::account_line::Line;
use crate::evidence::{Evidence, LeverEvent, Output};
use crate::incident::Incident;
use raftbox_event::{EventNumber, Lever, NodeId};
use raftbox_observe::facts::{Change, RaftFact};
use raftbox_scenario::FaultKind;
use std::ops::Range;

const ASKED: &str = "raftbox asked for it";

fn levers_of(evidence: &Evidence, node: NodeId, kind: FaultKind) -> impl DoubleEndedIterator<Item = &LeverEvent> {
    evidence.levers.iter().filter(move |one| one.node == node && FaultKind::of_lever(one.lever) == kind)
}

/// Adds the request for a snapshot that a server had not finished at the end of its `life`.
pub(super) fn add_unfinished(chain: &mut Chain<'_>, node: NodeId, life: &Range<EventNumber>) {
    let last = levers_of(chain.evidence, node, FaultKind::Compact).rfind(|one| life.contains(&one.moment.number()));
    if let Some(pull) = last.filter(|last| !last.is_performed) {
        chain.add([Line {
            is_fault: true,
            ..Line::new(pull.moment, '·', &pull.lever.describe_pull(&format!("S{node}")))
        }]);
    }
}

/// Whether a server has taken a snapshot between the pull of such a lever and its end.
fn is_asked_snapshot(evidence: &Evidence, snapshot: &Output) -> bool {
    let mut levers = levers_of(evidence, snapshot.node, FaultKind::Compact);
    levers.find(|one| one.moment > snapshot.moment).is_some_and(|next| next.is_performed)
        && levers_of(evidence, snapshot.node, FaultKind::Compact)
            .rfind(|one| one.moment < snapshot.moment)
            .is_some_and(|previous| !previous.is_performed)
}

/// Whether an election is the first one after a transfer to its winner.
fn is_asked_election(chain: &Chain<'_>, event: EventNumber) -> bool {
    let Some(election) = chain.last_election(event.next()).filter(|election| election.event_number() == event) else {
        return false;
    };
    let since = chain.last_election(event).map_or(EventNumber::FIRST, Incident::event_number);
    let mut levers = chain.evidence.levers.iter().filter(|one| (since..event).contains(&one.moment.number()));
    levers.rfind(|one| one.is_performed && matches!(one.lever, Lever::Transfer(_))).map(|transfer| transfer.lever)
        == Some(Lever::Transfer(election.node))
}

/// Marks the lines that raftbox has asked for. Returns a sentence for each kind of lever that the failure can depend on.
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
        shows_snapshot |= is_snapshot || evidence.levers.iter().any(|one| one.moment.number() == event);
        shows_transfer |= is_transfer;
    }

    // A restored snapshot can have changed a server's state long before the lines of the account.
    let mut restores = facts_with(|change| match change {
        Change::Start(start) => start.snapshot > 0,
        _ => matches!(change, Change::Install { .. }),
    });
    let are_all_asked = !snapshots.is_empty() && asked_snapshots.len() == snapshots.len();
    let snapshot_words = if are_all_asked { "each snapshot so far" } else { "that snapshot" };

    let kinds = [
        (FaultKind::Compact, shows_snapshot || (are_all_asked && restores.next().is_some()), snapshot_words),
        (FaultKind::Transfer, shows_transfer, "that change of leader"),
        (FaultKind::Lag, stalls_work, "that stall"),
    ];
    let random_kinds = kinds.into_iter().filter(|(kind, matters, _)| *matters && evidence.random_levers.contains(kind));
    random_kinds
        .map(|(kind, _, words)| format!("raftbox asked for {words}; `faults.{} = false` stops that", kind.key()))
        .collect()
}
