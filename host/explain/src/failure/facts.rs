//! Chooses the lines for a rule of Raft that a program has broken according to its own facts.
//!
//! A *fact* is a step of Raft, such as a vote or an append, that a program reports in a fixed text form. It usually
//! comes from a *tap*, code that raftbox adds to a Raft library. The violation, a [`Breach`], has a *clue* for each
//! fact that the checker compared. Each clue becomes one line.
//!
//! The [`Chain`] collects the lines of the failure's account, and has room for only a few. The clues come first. The
//! possible causes follow: a damaged file, a missing sync, a restart, a snapshot and an election.

use super::account::{Phase, Span};
use super::chain::Chain;
use super::losses::{self, Loss};
use super::{reads, snapshots};
use crate::account_line::{ActionKind, Lane, Line};
use crate::evidence::Category;
use crate::evidence::{Evidence, Output};
use crate::phrases::{appends, becomes, commits, installs, removes, takes_snapshot};
use raftbox_abi::note::EntryKind;
use raftbox_check::{Breach, Caveat, Clue};
use raftbox_event::{EventNumber, NodeId, names};
use raftbox_observe::facts::{Change, RaftFact, ids};
use std::ops::Range;

/// The line of a clue, and the server that it is about.
struct ClueLine {
    node: NodeId,
    line: Line,
}

/// Adds the lines for a violation among facts. Its first clue is the step that shows it.
pub(super) fn explain(chain: &mut Chain<'_>, breach: &Breach) {
    let clues: Vec<ClueLine> = breach.clues.iter().filter_map(|clue| clue_line(chain.evidence, clue)).collect();
    let Some((violating, others)) = clues.split_first() else { return };
    let node = violating.node;
    let violating_event = violating.line.event_number();
    let earliest_clue = clues.iter().map(|clue| clue.line.event_number()).min().unwrap_or(breach.event);

    chain.add_violating_step(node, violating.line.clone());
    let evidence = chain.evidence;
    chain.add(others.iter().map(|clue| clue.line.clone()).filter(|line| !precedes_late_vote(evidence, breach, line)));

    // The picture shows how long data was unsaved. It finds that period by itself for an entry, but a vote needs a span
    // from here.
    let lacks_sync = breach.caveats.contains(&Caveat::NoSync);
    if lacks_sync
        && breach.entry.is_none()
        && let Some(vote) = chain.evidence.clue_facts.iter().rfind(|fact| saves_vote(fact, breach.term))
    {
        chain.spans.push(Span {
            lane: Lane::Server(node),
            phase: Phase::Unsaved("vote".into()),
            from: vote.moment.number(),
            to: Some(violating_event),
        });
    }
    add_lost_file(chain, breach, node);

    // A late sync has the line of its clue. A missing sync has no event, so its write stands for it. A sync that begins
    // only after the reply can be for other data.
    let has_late_sync =
        breach.clues.iter().any(|clue| matches!(*clue, Clue::LateSync(_, began) if began < violating_event));
    if lacks_sync && !has_late_sync {
        add_unsynced_write(chain, node, &(earliest_clue..violating_event));
    }

    // Show what can have changed the server's state between the compared facts.
    chain.add_restarts(node, &(earliest_clue..breach.event));
    chain.add(chain.last_disk_damage(node, breach.event).filter(|line| line.event_number() > earliest_clue));
    snapshots::add_reported_origin(chain, node, &(breach.event..breach.event.next()));
    snapshots::add_own_snapshot(chain, node, &(earliest_clue..breach.event));
    chain.add_incident(chain.last_election(breach.event));
}

/// Whether a line only saves a term or vote, and other lines already show the grant and the late sync of that vote.
fn precedes_late_vote(evidence: &Evidence, breach: &Breach, line: &Line) -> bool {
    let change_in = |event: EventNumber| {
        let fact = evidence.clue_facts.iter().find(|fact| fact.moment.number() == event)?;
        Some(RaftFact::read(&fact.text).ok()?.change)
    };
    let is_grant =
        |clue: &Clue| matches!(*clue, Clue::Fact(_, event) if matches!(change_in(event), Some(Change::Vote { .. })));
    matches!(change_in(line.event_number()), Some(Change::Term { .. }))
        && breach.clues.iter().any(is_grant)
        && breach.clues.iter().any(|clue| matches!(clue, Clue::LateSync(..)))
}

fn clue_line(evidence: &Evidence, clue: &Clue) -> Option<ClueLine> {
    let (Clue::Fact(node, event) | Clue::LateSync(node, event)) = *clue else { return None };
    let reported = evidence.clue_facts.iter().find(|fact| fact.moment.number() == event)?;

    let (text, action) = match (clue, RaftFact::read(&reported.text)) {
        (Clue::LateSync(..), _) => ("begins its next sync, which the reply does not wait for".into(), ActionKind::Sync),
        (_, Ok(fact)) => (describe_fact(evidence, fact.change), ActionKind::Step),
        // An event without a fact is the last moment at which a queued reply can have left.
        (_, Err(_)) => ("has sent that reply by now".into(), ActionKind::Send),
    };
    let line = Line::new(reported.moment, '·', &format!("S{node} {text}")).with_action(action);
    Some(ClueLine { node, line })
}

/// Returns the name of the machine, such as `S2`, to which the programs have given this ID.
fn server_name(evidence: &Evidence, raft_id: &str) -> String {
    match evidence.machines_by_raft_id.get(raft_id) {
        Some(machine) => format!("S{machine}"),
        None => format!("node {raft_id}"),
    }
}

/// Returns the names of the machines in a fact's list of IDs.
fn server_names(evidence: &Evidence, raft_ids: &str) -> String {
    if ids(raft_ids).next().is_none() {
        return "(none)".into();
    }
    names(ids(raft_ids).map(|raft_id| server_name(evidence, raft_id)))
}

/// Describes a fact, to follow the name of its machine.
fn describe_fact(evidence: &Evidence, change: Change<'_>) -> String {
    let name = |raft_id| server_name(evidence, raft_id);
    let list = |raft_ids| server_names(evidence, raft_ids);
    match change {
        Change::Start(start) => {
            let (index, term) = start.last;
            let log = if index == 0 { "an empty log".into() } else { format!("a log up to {index}@{term}") };
            format!("starts in term {}, with {log}", start.term)
        }
        Change::Term { term, vote: None } => format!("has to save term {term}"),
        Change::Term { term, vote: Some("") } => format!("has to save term {term} without a vote"),
        Change::Term { term, vote: Some(vote) } => format!("has to save its vote for {} in term {term}", name(vote)),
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
        Change::Race { term, higher } => format!("saves the terms {term} and {higher} at once"),
        Change::RaceEnds { term } => format!("has saved term {term}"),
    }
}

/// Whether a fact says that its server begins to save a vote in this term.
fn saves_vote(fact: &Output, wanted_term: Option<u64>) -> bool {
    match RaftFact::read(&fact.text).map(|fact| fact.change) {
        Ok(Change::Term { term, vote: Some(vote) }) => Some(term) == wanted_term && !vote.is_empty(),
        _ => false,
    }
}

/// Whether a fact is about data that must reach the disk.
fn saves_data(fact: &Output) -> bool {
    let change = RaftFact::read(&fact.text).map(|fact| fact.change);
    matches!(change, Ok(Change::Term { .. } | Change::Append { .. } | Change::Install { .. }))
}

/// Adds the last write in `events` that was not on disk at their end, when the server replied.
fn add_unsynced_write(chain: &mut Chain<'_>, node: NodeId, events: &Range<EventNumber>) {
    let writes = chain.evidence.disk_writes.by_node(node, events);
    let unsynced = writes.filter(|write| write.synced.is_none_or(|synced| synced > events.end));
    let Some(write) = unsynced.max_by_key(|write| write.moment.number()) else { return };

    let text = format!("S{node} writes to {}, but no sync saves that before the reply", write.path);
    chain.add([Line::new(write.moment, '·', &text).with_action(ActionKind::Write)]);
}

/// If a server starts with a wrong state, adds the file that has lost its data, or a damaged one that it has read.
fn add_lost_file(chain: &mut Chain<'_>, breach: &Breach, node: NodeId) {
    let damaged_files = reads::losses_read(chain, node);
    if !breach.is_wrong_step
        && let Some(loss) = loss_of_saved_data(chain.evidence, node, &damaged_files)
    {
        // The change that the crash has undone is the wrong step, unless another file or the disk can be to blame.
        let has_disk_fault = chain.last_incident(node, &[Category::Disk], breach.event).is_some();
        let is_wrong_step = damaged_files.len() == 1 && !has_disk_fault;
        losses::add(chain, &loss, &[], is_wrong_step);
    } else if let Some(loss) = loss_in_earlier_life(chain.evidence, breach, node) {
        // A process in between has replaced the file, and could have restored its data. So no step gets the mark.
        let is_wrong_step = false;
        losses::add(chain, &loss, &[], is_wrong_step);
    } else {
        reads::add(chain, &damaged_files);
    }
}

/// Returns the loss of the damaged file to which a server had synced the data that it lacks.
fn loss_of_saved_data<'a>(evidence: &'a Evidence, node: NodeId, damaged_files: &[Loss<'_>]) -> Option<Loss<'a>> {
    let saved = last_save(evidence, node)?;
    let loss = first_loss_since(evidence, node, saved)?;
    let is_read = |damaged: &Loss<'_>| damaged.restart.event == loss.restart.event && damaged.path == loss.path;
    damaged_files.iter().any(is_read).then_some(loss)
}

/// Returns the loss of saved data, if the violation is a start without that data. This covers only a server that has
/// restarted again since the crash that lost it.
fn loss_in_earlier_life<'a>(evidence: &'a Evidence, breach: &Breach, node: NodeId) -> Option<Loss<'a>> {
    let loss = first_loss_since(evidence, node, last_save(evidence, node)?)?;
    let later_events = loss.restart.event_number().next()..breach.event;
    let mut restarts = evidence.restarts.iter().filter(|restart| restart.node == node);
    let has_restarted_again = restarts.any(|restart| later_events.contains(&restart.event_number()));
    (has_restarted_again && evidence.wrong_start(breach) == Some(node)).then_some(loss)
}

/// Returns the event of the last compared fact in which a server saves data.
fn last_save(evidence: &Evidence, node: NodeId) -> Option<EventNumber> {
    let saved = evidence.clue_facts.iter().rfind(|fact| fact.node == node && saves_data(fact))?;
    Some(saved.moment.number())
}

/// Returns the first loss of the data of a fact. A later crash can only damage what is left of the file.
fn first_loss_since(evidence: &Evidence, node: NodeId, saved: EventNumber) -> Option<Loss<'_>> {
    let events = saved..evidence.end.number();
    let mut restarts =
        evidence.restarts.iter().filter(|restart| restart.node == node && events.contains(&restart.event_number()));
    restarts.find_map(|restart| losses::find_for_fact(evidence, saved, restart))
}
