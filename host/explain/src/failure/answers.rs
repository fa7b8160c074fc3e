//! The lines for an answer that no order of the operations explains: the writes that it has missed, their copies, and its server's state.

use super::chain::Chain;
use super::losses;
use crate::evidence::{Category, Incident, TimedOperation};
use crate::timeline::Topic;
use raftbox_check::history::{Call, shown};
use raftbox_event::NodeId;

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
    chain.add([evidence.sentence(culprit, None).showing(false)]);
    chain.spans.push(evidence.span(culprit));
    missed.iter().for_each(|asked| chain.add_operation(asked, server));
    chain.suspect = repeats.last().map(|(node, _)| *node);
    let is_lost = add_loss(chain, &missed, end);
    let is_old = culprit.operation.call == Call::Get && (source.is_some() || culprit.finds().is_none());
    chain.hint = match evidence.stale_reads.filter(|_| is_old && !is_lost && evidence.servers > 1) {
        Some(false) => {
            Some("if your servers may answer a read with an old value, set `stale_reads = true` in [client]")
        }
        Some(true) => Some("`stale_reads` allows old values, but in the end no server returned the latest one"),
        None => None,
    };
    chain.add(evidence.trail.lines.iter().cloned());
    if !is_lost {
        chain.add(evidence.trigger(culprit).into_iter().chain(repeats.into_iter().map(|(_, line)| line)));
    }
    source.into_iter().for_each(|source| chain.add_operation(source, None));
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

/// Adds the loss of the last missed write that a crash has taken before the event `end`. Returns whether there is one.
fn add_loss(chain: &mut Chain<'_>, missed: &[&TimedOperation], end: u64) -> bool {
    for write in missed.iter().rev().filter(|asked| asked.writes().is_some()) {
        // A write must be durable once it is acknowledged, or once a read has seen it.
        let promise = match write.operation.answered {
            Some(_) => Some(write),
            None => missed.iter().find(|read| read.finds() == write.writes()),
        };
        let Some(promise) = promise else { continue };
        let (evidence, events) =
            (chain.evidence, chain.evidence.at_server(write).start..chain.evidence.at_server(promise).end);
        if losses::add(chain, &events, evidence.answerers(promise).last().copied(), end) {
            return true;
        }
    }
    false
}

/// Adds the role of the server that has answered, the source of its state since an event, and the reasons why it can have missed operations.
fn add_server(chain: &mut Chain<'_>, server: NodeId, since: u64, missed: &[&TimedOperation], culprit: &TimedOperation) {
    let end = culprit.last().event;
    let role = chain.last(server, &[Category::Leads, Category::State, Category::Restart], end);
    chain.add(role.filter(|told| told.category != Category::Restart).map(Incident::line));
    chain.add(chain.election(end).map(Incident::line));
    chain.add_state(server, &(since..end));
    for asked in missed {
        let absent = chain.last(server, &[Category::Stop, Category::Restart, Category::Pause], asked.last().event);
        chain.add(
            absent.filter(|told| told.category == Category::Stop || told.topic == Topic::Pauses).map(Incident::line),
        );
        chain.add(chain.cut(asked.last().event));
    }
    chain.add(chain.damage(server, end).filter(|line| line.event >= since));
}

fn violation(chain: &Chain<'_>, culprit: &TimedOperation, server: Option<NodeId>, is_unwritten: bool) -> String {
    let name = chain.evidence.name(culprit);
    if let Some((_, reason)) = culprit.operation.on_collection() {
        return format!(
            "{name} succeeded{}, but {reason}",
            server.map(|server| format!(" at S{server}")).unwrap_or_default()
        );
    }
    let answer = culprit.operation.words().1.unwrap_or_default();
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
