//! Finds the facts behind the clues of a violation, for its account.

use super::RaftFacts;
use super::groups::FactGroup;
use super::step::FactStep;
use crate::{Breach, Clue};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;
use raftbox_observe::facts::Change;

/// Whether a fact of a node has put an index into its log.
fn brings(change: &Change<'_>, index: u64) -> bool {
    match *change {
        Change::Append { index: own, .. } => own == index,
        Change::Install { index: last, .. } => last >= index,
        Change::Start(start) => start.last.0 >= index,
        _ => false,
    }
}

/// Whether a fact can change the members in the log of its node.
fn can_change_members(change: &Change<'_>) -> bool {
    matches!(
        change,
        Change::Append { voters: Some(_), .. } | Change::Install { .. } | Change::Truncate { .. } | Change::Start(_)
    )
}

/// Returns the facts of a violation, its own first. If data was not durable, the first sync that came too late follows.
pub(super) fn find(breach: &Breach, all: &RaftFacts, group: &FactGroup<'_>) -> Vec<Clue> {
    let steps = &group.steps[..group.steps.partition_point(|step| step.moment.number() <= breach.event)];
    let number = |step: &FactStep<'_>| group.nodes[step.life.id];
    let facts = || steps.iter().filter(|step| step.decided.is_none());
    let last = |node: NodeId, is_it: &dyn Fn(&Change<'_>) -> bool| {
        facts().rfind(|step| number(step) == node && is_it(&step.change))
    };
    let role = |node, wanted, of| {
        last(node, &|change| matches!(*change, Change::Role { role, term, .. } if (role, term) == (wanted, of)))
    };
    let replies = |is_it: &dyn Fn(&Change<'_>) -> bool| {
        Vec::from_iter(group.nodes.values().filter_map(|node| last(*node, is_it)))
    };
    let own = steps.last().filter(|step| step.moment.number() == breach.event);
    let mut found = Vec::from_iter(facts().rfind(|step| Some(step.moment.number()) == own.and_then(|own| own.decided)));
    for clue in &breach.clues {
        match *clue {
            // A start that lacks a promised entry can have another one at its index.
            Clue::Entry(node, at) if own.is_some_and(|own| matches!(own.change, Change::Start(_))) => {
                found.extend(last(node, &|change| brings(change, at) && !matches!(change, Change::Start(_))));
                found.extend(last(node, &|change| matches!(*change, Change::Ack { index, .. } if index >= at)));
            }
            Clue::Entry(node, index) => found.extend(last(node, &|change| brings(change, index))),
            Clue::Origin(at, of) | Clue::Copies(at, of) => {
                found.extend(facts().find(
                    |step| matches!(step.change, Change::Append { index, term, .. } if (index, term) == (at, of)),
                ));
                found.extend(replies(
                    &|change| matches!(*change, Change::Ack { index, term } if index >= at && term >= of),
                ));
            }
            Clue::Commit(node, at) => {
                found.extend(last(node, &|change| matches!(*change, Change::Commit { index } if index >= at)));
            }
            Clue::Applied(node, at) => {
                found.extend(last(node, &|change| matches!(*change, Change::Apply { index, .. } | Change::Install { index, .. } if index == at)));
            }
            Clue::Vote(node) => {
                let saves = |step: &&FactStep<'_>| {
                    number(step) == node && matches!(step.change, Change::Term { .. } | Change::Start(_))
                };
                found.extend(facts().rev().filter(saves).take(2));
            }
            Clue::Election(node, of) => {
                found.extend(role(node, Role::Leader, of));
                found.extend(replies(&|change| matches!(*change, Change::Vote { term, .. } if term == of)));
            }
            Clue::ReturnedEntries => found.extend(returned_entries(steps)),
            Clue::Campaign(node, term) => found.extend(role(node, Role::Candidate, term)),
            Clue::Members(node) => {
                found.extend(last(node, &|change| matches!(change, Change::Members { .. })));
                found.extend(last(node, &can_change_members));
            }
            _ => {}
        }
    }
    to_clues(breach, all, own, &found)
}

/// If the last step is a start that brings back removed entries, this returns their arrival, their removal and the snapshot.
fn returned_entries<'s, 'a>(steps: &'s [FactStep<'a>]) -> Vec<&'s FactStep<'a>> {
    let Some(FactStep { change: Change::Start(start), life, .. }) = steps.last() else { return Vec::new() };
    let own = || steps.iter().filter(|step| step.life.id == life.id);
    let arrival =
        own().rfind(|step| matches!(step.change, Change::Append { index, term, .. } if (index, term) == start.last));
    let removal = own().rfind(|step| matches!(step.change, Change::Truncate { .. }));
    let snapshot = own().rfind(|step| matches!(step.change, Change::Snapshot { .. } | Change::Install { .. }));
    [arrival, removal, snapshot].into_iter().flatten().collect()
}

/// Returns the clues for the `own` step of a violation, and for the facts behind it.
fn to_clues(breach: &Breach, all: &RaftFacts, own: Option<&FactStep<'_>>, found: &[&FactStep<'_>]) -> Vec<Clue> {
    let mut clues = Vec::from_iter(found.iter().map(|step| Clue::Fact(step.life.machine, step.moment.number())));
    if let Some(FactStep { life, .. }) = own {
        clues.insert(0, Clue::Fact(life.machine, breach.event));
    }
    // The first fact found that is no reply has the unsaved data. The next sync after it came too late.
    if let (Some(FactStep { life, .. }), "saved-before-reply") = (own, &*breach.property) {
        let data = found.iter().find(|step| !matches!(step.change, Change::Vote { .. } | Change::Ack { .. }));
        let sync = data.and_then(|data| all.machines.of(life.machine).sync_after(data.moment.number()));
        clues.extend(
            sync.filter(|sync| sync.boot == life.boot).map(|sync| Clue::LateSync(life.machine, sync.began.number())),
        );
    }
    clues
}
