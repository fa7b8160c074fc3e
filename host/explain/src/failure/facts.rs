//! Chooses the lines for a rule of Raft that a program with a tap has broken.
//!
//! The violation has a clue for each fact that the checker compared, such as a vote or an append. Each clue becomes one line.

use super::account::{Phase, Span};
use super::chain::Chain;
use super::{losses, reads, snapshots};
use crate::account_line::{ActionKind, Lane, Line};
use crate::evidence::Output;
use crate::incident::Category;
use crate::phrases::{appends, becomes, commits, installs, removes, takes_snapshot};
use raftbox_abi::note::EntryKind;
use raftbox_check::{Breach, Caveat, Clue};
use raftbox_event::{EventNumber, NodeId, names};
use raftbox_observe::facts::{Change, RaftFact, ids};
use std::ops::Range;

/// Describes a fact, to follow the name of its machine. `name` names a node by its ID.
fn words(change: Change<'_>, name: &dyn Fn(&str) -> String) -> String {
    let list = |list| if ids(list).next().is_some() { names(ids(list).map(name)) } else { "(none)".into() };
    match change {
        Change::Start(start) => {
            let (index, term) = start.last;
            let log = if index == 0 { "an empty log".into() } else { format!("a log up to {index}@{term}") };
            format!("starts in term {}, with {log}", start.term)
        }
        Change::Term { term, vote: None } => format!("begins to save term {term}"),
        Change::Term { term, vote: Some("") } => format!("begins to save term {term} without a vote"),
        Change::Term { term, vote: Some(vote) } => format!("begins to save its vote for {} in term {term}", name(vote)),
        Change::Role { role, term, .. } => becomes(role, term),
        Change::Append { index, term, voters: Some(voters), .. } => {
            format!("{}, with the voters {}", appends(index, term), list(voters))
        }
        Change::Append { index, term, kind: EntryKind::Config, .. } => {
            appends(index, term) + ", a change of the members"
        }
        Change::Append { index, term, .. } => appends(index, term),
        Change::Truncate { from } => removes(from),
        Change::Snapshot { index, term } => takes_snapshot(index, term),
        Change::Install { index, term, .. } => installs(index, term),
        Change::Members { voters, outgoing: "" } => format!("uses the voters {}", list(voters)),
        Change::Members { voters, outgoing } => {
            format!("uses the voters {}, joint with {}", list(voters), list(outgoing))
        }
        Change::Vote { term, candidate } => format!("grants {} its vote in term {term}", name(candidate)),
        Change::Ack { term, index } => format!("acknowledges index {index} in term {term}"),
        Change::Heard { from, term, .. } => format!("gets a reply of {} in term {term}", name(from)),
        Change::Commit { index } => commits(index),
        Change::Apply { index, .. } => format!("applies index {index}"),
        Change::Override { .. } => "replaces its state".into(),
    }
}

/// Returns the line of a clue. An event without a fact is the last moment at which a queued reply can have left.
fn line(chain: &Chain<'_>, clue: &Clue) -> Option<(NodeId, Line)> {
    let evidence = chain.evidence;
    let (Clue::Fact(node, event) | Clue::LateSync(node, event)) = *clue else { return None };
    let Output { moment, text, .. } = evidence.facts.iter().find(|fact| fact.moment.number() == event)?;
    let name =
        |id: &str| evidence.machines.get(id).map_or_else(|| format!("node {id}"), |machine| format!("S{machine}"));
    let (text, action) = match (clue, RaftFact::read(text)) {
        (Clue::LateSync(..), _) => ("begins its next sync, which the reply does not wait for".into(), ActionKind::Sync),
        (_, Ok(fact)) => (words(fact.change, &name), ActionKind::Step),
        (_, Err(_)) => ("has sent that reply by now".into(), ActionKind::Send),
    };
    Some((node, Line::new(*moment, '·', &format!("S{node} {text}")).by(action)))
}

/// Adds the facts of a violation, its own first, and the last restart of its server since the others.
pub(super) fn add(chain: &mut Chain<'_>, breach: &Breach) {
    let lines = Vec::from_iter(breach.clues.iter().filter_map(|clue| line(chain, clue)));
    let Some(((node, own), others)) = lines.split_first() else { return };
    chain.show(*node, own.clone());
    chain.add(others.iter().map(|(_, line)| line.clone()));
    // The span of an entry follows from the events, but they do not say when a vote is on disk.
    let is_vote = |fact: RaftFact<'_>| match fact.change {
        Change::Term { term, vote } => Some(term) == breach.term && vote.is_some_and(|vote| !vote.is_empty()),
        _ => false,
    };
    let saved = chain.evidence.facts.iter().rfind(|fact| RaftFact::read(&fact.text).is_ok_and(is_vote));
    if breach.caveats.contains(&Caveat::NoSync)
        && breach.entry.is_none()
        && let Some(saved) = saved
    {
        let phase = Phase::Unsaved("vote".into());
        chain.spans.push(Span {
            lane: Lane::Server(*node),
            phase,
            from: saved.moment.number(),
            to: Some(own.event_number()),
        });
    }
    add_lost_file(chain, breach, *node);
    let since = lines.iter().map(|(_, line)| line.event_number()).min().unwrap_or(breach.event);
    if breach.caveats.contains(&Caveat::NoSync) && !breach.clues.iter().any(|clue| matches!(clue, Clue::LateSync(..))) {
        add_unsynced_write(chain, *node, &(since..own.event_number()));
    }
    chain.add_restart(chain.restart(*node, &(since..breach.event)));
    chain.add(chain.damage(*node, breach.event).filter(|line| line.event_number() > since));
    snapshots::add(chain, *node, &(breach.event..breach.event.next()));
    chain.add_incident(chain.election(breach.event));
}

/// Adds the last write in the events before an early reply that was not on disk at their end. A missing sync has no line of its own.
fn add_unsynced_write(chain: &mut Chain<'_>, node: NodeId, events: &Range<EventNumber>) {
    let writes = chain.evidence.traffic.writes(node, events);
    let unsynced = writes.filter(|write| write.synced.is_none_or(|synced| synced > events.end));
    let line = unsynced.max_by_key(|write| write.moment.number()).map(|write| {
        let text = format!("S{node} writes to {}, but no sync saves that before the reply", write.path);
        Line::new(write.moment, '·', &text).by(ActionKind::Write)
    });
    chain.add(line);
}

/// If the violation is the state that a server starts with, adds the damaged file that it has read.
///
/// The change that the crash has undone is the wrong step if no other file comes into question, and the server had synced the missing
/// data to this one.
fn add_lost_file(chain: &mut Chain<'_>, breach: &Breach, node: NodeId) {
    let evidence = chain.evidence;
    let read = reads::losses_read(chain, node);
    let saves = |fact: RaftFact<'_>| {
        matches!(fact.change, Change::Term { .. } | Change::Append { .. } | Change::Install { .. })
    };
    let saved = evidence.facts.iter().rfind(|fact| fact.node == node && RaftFact::read(&fact.text).is_ok_and(saves));

    if !breach.is_wrong_step
        && let Some(saved) = saved
        && let Some(loss) = read.iter().find_map(|one| {
            losses::of_fact(evidence, saved.moment.number(), one.restart).filter(|loss| loss.path == one.path)
        })
    {
        let has_other_cause = read.len() > 1 || chain.last(node, &[Category::Disk], breach.event).is_some();
        losses::add(chain, &loss, &[], !has_other_cause);
    } else {
        reads::add(chain, &read);
    }
}
