//! The lines for an answer that no order of the operations explains.

use super::chain::{Chain, Rank};
use super::{Line, WRONG};
use crate::evidence::{Asked, Category};
use raftbox_check::history::{Call, shown};
use raftbox_event::NodeId;

/// The most operations that contradict the answer in an account.
const CONFLICTS_MAX: usize = 3;

/// Adds the lines. Returns the server of the answer, and the violation in words.
pub(super) fn add(chain: &mut Chain<'_>) -> Option<(Option<NodeId>, String)> {
    let evidence = chain.evidence;
    let found = evidence.contradiction.as_ref()?;
    let culprit = evidence.operation(found.culprit)?;
    let (mut own, end) = (evidence.answerers(culprit), culprit.last().event);
    let server = own.last().copied();
    chain.add(Rank::Essential, Line { mark: WRONG, ..evidence.sentence(culprit, None) });
    if let Some((line, sender)) = evidence.trigger(culprit) {
        // That server may be the source of the answer.
        own.push(sender);
        chain.add(Rank::Essential, line);
    }
    let earlier = evidence.operations.iter().rev().filter(|one| one.began.event < end && one.began != culprit.began);
    let writes = earlier.filter(|one| one.operation.key == culprit.operation.key && one.writes().is_some());
    let source = writes.clone().find(|one| one.writes() == culprit.finds());
    let mut conflicts = Vec::from_iter(found.conflict.iter().filter_map(|began| evidence.operation(*began)));
    conflicts.sort_by_key(|one| one.last());
    conflicts.drain(..conflicts.len().saturating_sub(CONFLICTS_MAX));
    let is_unwritten = conflicts.is_empty() && source.is_none();
    if is_unwritten {
        conflicts.extend(writes.clone().find(|one| one.operation.answered.is_some()));
        let wire = conflicts.iter().copied().chain([culprit]).filter_map(|one| evidence.wire(one));
        wire.for_each(|line| chain.add(Rank::High, line));
    }
    // A read contradicts the answer by the write that it has seen.
    let seen = conflicts.iter().filter_map(|read| evidence.source(read));
    let seen = Vec::from_iter(seen.filter(|write| source.is_none_or(|source| source.began != write.began)));
    let is_odd = |write: &&Asked| write.operation.answered.is_none() || !evidence.repeats(write, end).is_empty();
    let important = Vec::from_iter(conflicts.iter().copied().chain(seen).chain(source.filter(is_odd)));
    for asked in &important {
        chain.add(Rank::Essential, evidence.sentence(asked, server));
        evidence.repeats(asked, end).into_iter().for_each(|line| chain.add(Rank::Essential, line));
        own.extend(evidence.answerers(asked));
    }
    source.into_iter().for_each(|source| chain.add(Rank::Middle, evidence.sentence(source, None)));
    let from = important.iter().map(|asked| asked.began.event).fold(culprit.began.event, u64::min);
    chain.faults(from, &own);
    if let Some(server) = server {
        add_server(chain, server, source.map_or(from, |source| source.last().event), from, culprit);
    }
    let mut of_key = evidence.operations.iter().filter(|one| one.operation.key == culprit.operation.key);
    let is_register =
        of_key.all(|one| matches!(one.operation.call, Call::Get | Call::Put(_) | Call::CompareAndSet(..)));
    Some((server, violation(chain, culprit, server, is_register && source.is_none())))
}

/// Adds what is known of the server before the operations that contradict its answer. `since` is the end of the write that it shows.
fn add_server(chain: &mut Chain<'_>, server: NodeId, since: u64, from: u64, culprit: &Asked) {
    chain.earlier_damage(from, server);
    for told in chain.story(since).iter().filter(|told| told.entry.event < from) {
        if matches!(told.category, Category::Leads | Category::Network)
            || told.node == server && told.category != Category::State
        {
            chain.tell(Rank::Low, told);
        }
    }
    let role = chain.story(0).iter().rfind(|told| {
        told.node == server && matches!(told.category, Category::Leads | Category::State | Category::Restart)
    });
    role.filter(|told| told.category != Category::Restart).into_iter().for_each(|told| chain.tell(Rank::Middle, told));
    let last = chain.output(server, &(culprit.began.event..culprit.last().event)).next_back();
    last.into_iter().for_each(|line| chain.quote(Rank::Low, line));
    chain.problems(Rank::Spare, server, &(from..culprit.last().event), 2);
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
