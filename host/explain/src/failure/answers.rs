//! Chooses the lines for a wrong answer, such as a stale read.
//!
//! In the order of importance: the answer, the operations that contradict it, the crash that lost a write, the write whose value the
//! answer has, and the state of the server that answered.

use super::chain::Chain;
use super::{losses, snapshots};
use crate::evidence::{Evidence, TimedOperation};
use crate::incident::Category;
use raftbox_check::history::{Call, shown};
use raftbox_event::{EventNumber, NodeId};

/// The most operations that contradict the answer in an account.
const CONFLICTS_MAX: usize = 3;

/// A violation of linearizability.
pub(super) struct WrongAnswer {
    /// The server that gave the answer.
    pub(super) server: Option<NodeId>,
    pub(super) sentence: String,
}

/// Adds the lines, if the history has a wrong answer.
pub(super) fn add(chain: &mut Chain<'_>) -> Option<WrongAnswer> {
    let evidence = chain.evidence;
    let found = evidence.contradiction.as_ref()?;
    let culprit = evidence.operation(found.culprit_request())?;
    let server = evidence.answerers(culprit).last().copied();
    let end = culprit.last().number();
    let of_key = evidence.operations.iter().filter(|one| one.operation.key == culprit.operation.key);
    let writes =
        of_key.clone().filter(|one| one.began.number() < end && one.began != culprit.began && one.writes().is_some());
    // The last write of the value that the answer has.
    let source = writes.clone().rfind(|one| one.writes() == culprit.finds());

    let mut conflicts = Vec::from_iter(found.conflicting_requests().filter_map(|began| evidence.operation(began)));
    conflicts.sort_by_key(|one| one.last());
    conflicts.drain(..conflicts.len().saturating_sub(CONFLICTS_MAX));
    // A value that nobody wrote is compared with the last acknowledged write.
    let is_unwritten = conflicts.is_empty() && source.is_none();
    if is_unwritten {
        conflicts.extend(writes.clone().rfind(|one| one.operation.answered.is_some()));
    }
    // A read contradicts the answer by the write that it has seen.
    let seen = conflicts.iter().filter_map(|read| evidence.source(read));
    let mut missed = conflicts.clone();
    missed.extend(seen.filter(|write| source.is_none_or(|source| source.began != write.began)));
    // If a deleted value has returned, the delete belongs to the account, even if other operations contradict the answer too.
    if let Some(source) = source {
        let is_between = |one: &&TimedOperation| source.last() < one.began && one.last() < culprit.began;
        missed.extend(of_key.clone().filter(is_between).rfind(|one| one.deletes() && one.is_acknowledged_write()));
    }

    chain.add([evidence.sentence(culprit, None).showing(false)]);
    chain.add_span(culprit);
    for op in &missed {
        chain.add_operation(op, server);
    }
    // A request that a server sends again can overwrite a newer value.
    let repeats = Vec::from_iter(missed.iter().copied().chain(source).flat_map(|one| evidence.repeats(one, end)));
    chain.suspect = repeats.last().map(|(sender, _)| *sender);
    let is_lost = add_loss(chain, &missed, end);
    chain.add(evidence.causal_turns.lines.clone());
    if !is_lost {
        let is_old_value = culprit.operation.call == Call::Get && (source.is_some() || culprit.finds().is_none());
        if is_old_value && evidence.servers > 1 {
            chain.hint = evidence.stale_reads.map(stale_reads_hint);
        }
        chain.add(evidence.trigger(culprit));
        chain.add(repeats.into_iter().map(|(_, line)| line));
    }
    if let Some(source) = source {
        chain.add_operation(source, None);
    }
    if is_unwritten {
        chain.add(conflicts.iter().copied().chain([culprit]).filter_map(|one| evidence.wire(one)));
    }
    if let Some(server) = server {
        add_server(chain, server, source.map_or(EventNumber::FIRST, |source| source.began.number()), &missed, end);
    }
    // Appends and increments make values that no single operation wrote.
    let is_register =
        of_key.clone().all(|one| matches!(one.operation.call, Call::Get | Call::Put(_) | Call::CompareAndSet(..)));
    Some(WrongAnswer { server, sentence: violation(evidence, culprit, server, is_register && source.is_none()) })
}

fn stale_reads_hint(are_allowed: bool) -> &'static str {
    if are_allowed {
        "`stale_reads` allows old values, but in the end no server returned the latest one"
    } else {
        "if your servers may answer a read with an old value, set `stale_reads = true` in [client]"
    }
}

/// Adds the loss of the last missed write that a crash has taken before the event `end`. Returns whether there is one.
fn add_loss(chain: &mut Chain<'_>, missed: &[&TimedOperation], end: EventNumber) -> bool {
    for write in missed.iter().rev().filter(|op| op.changes_key()) {
        // A write must be durable once it is acknowledged, or once a read has seen it.
        let promise = match write.operation.answered {
            Some(_) => Some(write),
            // An absent key does not show which delete a read has seen.
            None if write.deletes() => None,
            None => missed.iter().find(|read| write.explains(read)),
        };
        let Some(promise) = promise else { continue };
        let evidence = chain.evidence;
        let events = evidence.at_server(write).start..evidence.at_server(promise).end;
        if losses::add_if_lost(chain, &events, evidence.answerers(promise).last().copied(), end) {
            return true;
        }
    }
    false
}

/// Adds the role of the server that has answered, the source of its state since an event, and the reasons why it can have missed operations.
fn add_server(chain: &mut Chain<'_>, server: NodeId, since: EventNumber, missed: &[&TimedOperation], end: EventNumber) {
    snapshots::add(chain, server, &(since..end));
    chain.add_incident(chain.role(server, end));
    chain.add_incident(chain.election(end));
    chain.add_state(server, &(since..end));
    for op in missed {
        let last = chain.last(server, &[Category::Stop, Category::Restart, Category::Pause], op.last().number());
        chain.add_incident(last.filter(|incident| incident.stops_server()));
        chain.add(chain.cut(op.last().number()));
    }
    chain.add(chain.damage(server, end).filter(|line| line.event_number() >= since));
}

/// Returns the violation as a sentence. With `is_unwritten`, no client wrote the value in the answer.
fn violation(evidence: &Evidence, culprit: &TimedOperation, server: Option<NodeId>, is_unwritten: bool) -> String {
    let name = evidence.name(culprit);
    if let Some((_, reason)) = culprit.operation.on_collection() {
        let place = server.map(|server| format!(" at S{server}")).unwrap_or_default();
        return format!("{name} succeeded{place}, but {reason}");
    }
    let answer = evidence.answer(culprit).unwrap_or_default();
    let instead = evidence.contradiction.as_ref().map(|found| found.instead.join(" or ")).unwrap_or_default();
    let why = match culprit.finds() {
        Some(_) if is_unwritten && culprit.writes().is_none() && !instead.is_empty() => {
            format!("which no client wrote; it had to be {instead}")
        }
        Some(value) if is_unwritten => format!("but no client wrote {}", shown(value)),
        _ if instead.is_empty() => "which no order of the operations explains".into(),
        _ => format!("but it had to be {instead}"),
    };
    match server {
        Some(server) => format!("S{server} answered {name} with {answer}, {why}"),
        None => format!("{name} ended with {answer}, {why}"),
    }
}
