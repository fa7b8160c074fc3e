//! The lines for an answer that no order of the operations explains: the writes that it has missed, their copies, and its server's state.

use super::Line;
use super::chain::Chain;
use crate::evidence::{Asked, Category, Told};
use crate::timeline::Topic;
use raftbox_check::history::{Call, shown};
use raftbox_event::NodeId;
use raftbox_observe::files::{ChangeKind, Restart};
use std::ops::Range;

/// The most operations that contradict the answer in an account.
const CONFLICTS_MAX: usize = 3;

/// Adds the lines. Returns the server of the answer, and the violation in words.
pub(super) fn add(chain: &mut Chain<'_>) -> Option<(Option<NodeId>, String)> {
    let evidence = chain.evidence;
    let found = evidence.contradiction.as_ref()?;
    let culprit = evidence.operation(found.culprit)?;
    let (server, end) = (evidence.answerers(culprit).last().copied(), culprit.last().event);
    let earlier = evidence.operations.iter().rev().filter(|one| one.began.event < end && one.began != culprit.began);
    let writes = earlier.filter(|one| one.operation.key == culprit.operation.key && one.writes().is_some());
    let source = writes.clone().find(|one| one.writes() == culprit.finds());
    let mut conflicts = Vec::from_iter(found.conflict.iter().filter_map(|began| evidence.operation(*began)));
    conflicts.sort_by_key(|one| one.last());
    conflicts.drain(..conflicts.len().saturating_sub(CONFLICTS_MAX));
    let is_unwritten = conflicts.is_empty() && source.is_none();
    if is_unwritten {
        conflicts.extend(writes.clone().find(|one| one.operation.answered.is_some()));
    }
    // A read contradicts the answer by the write that it has seen.
    let seen = conflicts.iter().filter_map(|read| evidence.source(read));
    let seen = Vec::from_iter(seen.filter(|write| source.is_none_or(|source| source.began != write.began)));
    let missed = Vec::from_iter(conflicts.iter().copied().chain(seen));
    let repeats = Vec::from_iter(missed.iter().copied().chain(source).flat_map(|one| evidence.repeats(one, end)));
    chain.add([evidence.sentence(culprit, None)]);
    chain.add(missed.iter().map(|asked| evidence.sentence(asked, server)));
    mark(chain, culprit, &missed, &repeats);
    chain.add(evidence.trigger(culprit).into_iter().chain(repeats.into_iter().map(|(_, line)| line)));
    chain.add(source.map(|source| evidence.sentence(source, None)));
    if is_unwritten {
        chain.add(conflicts.iter().copied().chain([culprit]).filter_map(|one| evidence.wire(one)));
    }
    if let Some(server) = server {
        add_server(chain, server, source.map_or(0, |source| source.began.event), &missed, culprit);
    }
    let mut of_key = evidence.operations.iter().filter(|one| one.operation.key == culprit.operation.key);
    let is_register =
        of_key.all(|one| matches!(one.operation.call, Call::Get | Call::Put(_) | Call::CompareAndSet(..)));
    Some((server, violation(chain, culprit, server, is_register && source.is_none())))
}

/// Marks the loss of a missed write, or else the repetition of a write, or else the answer.
fn mark(chain: &mut Chain<'_>, culprit: &Asked, missed: &[&Asked], repeats: &[(NodeId, Line)]) {
    let (evidence, end) = (chain.evidence, culprit.last().event);
    // A write must be durable once it is acknowledged, or once a read has seen it.
    let promised = |write: &&Asked| {
        let read = || missed.iter().copied().find(|read| read.finds() == write.writes());
        let last = Some(*write).filter(|write| write.operation.answered.is_some()).or_else(read)?;
        write.writes().map(|_| write.began.event..last.last().event)
    };
    let (server, promises) = (evidence.answerers(culprit).last().copied(), missed.iter().rev().filter_map(promised));
    if let Some((restart, loss)) = promises.clone().find_map(|events| loss_of(chain, &events, server, end)) {
        chain.mark_loss(restart, loss);
    } else if let Some((node, line)) = repeats.last() {
        chain.mark(*node, line.clone());
    } else if let Some(restart) = promises.into_iter().find_map(|events| recovery_of(chain, &events, server?, end)) {
        chain.mark_state(restart.node, restart.line());
    } else if evidence.has_programs {
        server.into_iter().for_each(|server| chain.mark(server, evidence.sentence(culprit, None)));
    } else {
        super::add_trail(chain);
    }
}

/// Returns the restart of a server after a write, if each server with the write on its disk has restarted before the event `end`.
fn recovery_of<'a>(chain: &Chain<'a>, events: &Range<u64>, server: NodeId, end: u64) -> Option<&'a Told> {
    let restart = |node| chain.last(node, &[Category::Restart], end).filter(|told| told.entry.event > events.end);
    let has_copy = |node: &NodeId| chain.evidence.traffic.writes(*node, events).next().is_some();
    let mut copies = (1..=chain.evidence.servers).filter(has_copy);
    restart(server).filter(|_| has_copy(&server) && copies.all(|node| restart(node).is_some()))
}

/// Returns a loss of a write before the event `end`, if the write stays on at most half of the disks that had it. That is the loss of the
/// server that has answered, or else the last one.
///
/// A server's copy is in the files that it has written during the `events` of the write. If it has synced some of them, only those count.
fn loss_of<'a>(
    chain: &Chain<'a>,
    events: &Range<u64>,
    server: Option<NodeId>,
    end: u64,
) -> Option<(&'a Restart, &'a (String, String))> {
    let (evidence, mut copies, mut losses) = (chain.evidence, 0, Vec::new());
    for node in 1..=evidence.servers {
        let all = Vec::from_iter(evidence.traffic.writes(node, events));
        let has_synced = all.iter().any(|write| write.synced.is_some());
        let lost = |restart: &'a Restart| {
            let is_lost = |(path, _): &&(String, String)| {
                let file = restart.before.iter().find(|file| file.path == *path).map(|file| file.file);
                let mut kept = all.iter().filter(|write| write.synced.is_some() == has_synced);
                // A later write only adds to the file.
                let is_later = restart.undone(path).is_some_and(|change| {
                    change.moment.event > events.end
                        && matches!(change.kind, ChangeKind::Write | ChangeKind::Extend)
                        && change.path == *path
                });
                kept.any(|write| write.path == *path || Some(write.file) == file) && !is_later
            };
            let loss = restart.losses.iter().find(is_lost)?;
            // If the lost file has no change to blame, the undone rename of a temporary file has taken the write away.
            let is_renamed =
                |(path, _): &&(String, String)| restart.undone(path).is_some_and(|one| one.kind == ChangeKind::Rename);
            let renamed = restart.losses.iter().find(is_renamed).filter(|_| restart.undone(&loss.0).is_none());
            Some((restart, renamed.unwrap_or(loss)))
        };
        let own = evidence.restarts.iter().filter(|one| one.node == node && (events.start..end).contains(&one.event.0));
        copies += usize::from(!all.is_empty());
        losses.extend(own.rev().find_map(lost));
    }
    let is_gone = 2 * (copies - losses.len()) <= copies;
    losses.into_iter().max_by_key(|(restart, _)| (Some(restart.node) == server, restart.event)).filter(|_| is_gone)
}

/// Adds the role of the server that has answered, the source of its state since an event, and the reasons why it can have missed operations.
fn add_server(chain: &mut Chain<'_>, server: NodeId, since: u64, missed: &[&Asked], culprit: &Asked) {
    let end = culprit.last().event;
    let role = chain.last(server, &[Category::Leads, Category::State, Category::Restart], end);
    chain.add(role.filter(|told| told.category != Category::Restart).map(Told::line));
    chain.add(chain.election(end).map(Told::line));
    chain.add_state(server, &(since..end));
    for asked in missed {
        let absent = chain.last(server, &[Category::Stop, Category::Restart, Category::Pause], asked.last().event);
        chain.add(absent.filter(|told| told.category == Category::Stop || told.topic == Topic::Pauses).map(Told::line));
        chain.add(chain.cut(asked.last().event));
    }
    chain.add(chain.damage(server, end).filter(|line| line.event >= since));
}

fn violation(chain: &Chain<'_>, culprit: &Asked, server: Option<NodeId>, is_unwritten: bool) -> String {
    let name = chain.evidence.name(culprit);
    let answer = culprit.operation.answered.as_ref().map(|(_, answer)| answer.to_string()).unwrap_or_default();
    let instead = chain.evidence.contradiction.as_ref().map(|found| found.instead.join(" or ")).unwrap_or_default();
    let why = match culprit.finds().filter(|_| is_unwritten) {
        Some(_) if culprit.writes().is_none() && !instead.is_empty() => {
            format!("which no client wrote; it had to be {instead}")
        }
        Some(value) => format!("but no client wrote {}", shown(value)),
        None if instead.is_empty() => "which no order of the operations explains".into(),
        None => format!("but it had to be {instead}"),
    };
    match server {
        Some(server) => format!("S{server} answered {name} with {answer}, {why}"),
        None => format!("{name} ended with {answer}, {why}"),
    }
}
