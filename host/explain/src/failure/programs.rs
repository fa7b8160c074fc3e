//! The lines for servers that report a wrong state, and for a cluster of programs that stops working.

use super::Line;
use super::chain::{Chain, Rank};
use crate::evidence::{Category, Output};
use crate::timeline::Topic;
use raftbox_check::assertions;
use raftbox_check::reasons::begins_crash;
use raftbox_event::{Micros, NodeId, SERVERS_MAX};
use std::collections::BTreeMap;

/// The time before a wrong report whose faults its account has.
const RECENT: Micros = 1_000_000;
/// A message that has no answer for this time is worth a line.
const SILENCE: Micros = 2_000_000;

/// Adds the elections of a term that two servers have led, and the faults since then.
pub(super) fn add_election(chain: &mut Chain<'_>, term: Option<u64>, named: &[NodeId]) {
    let mut from = chain.end.event;
    for told in chain.story(0).iter().filter(|told| term.is_some() && told.topic == Topic::Leadership { term }) {
        from = from.min(told.entry.event);
        chain.tell(Rank::Essential, told);
    }
    chain.faults(from, named);
    for node in named {
        chain.earlier_damage(from, *node);
        chain.problems(Rank::Low, *node, &(from..chain.end.event + 1), 1);
    }
}

/// Adds the lines for a violation in the output of these machines: their lines about its entry, and their recent life.
pub(super) fn add_report(chain: &mut Chain<'_>, entry: Option<u64>, named: &[NodeId]) {
    let (end, index) = (chain.end, entry.map(|index| index.to_string()));
    let names_index = |line: &&Output| {
        line.text.split(|letter: char| !letter.is_alphanumeric()).any(|word| Some(word) == index.as_deref())
    };
    let all = 0..end.event + 1;
    let lines = Vec::from_iter(named.iter().filter_map(|node| chain.output(*node, &all).rfind(names_index)));
    let first = lines.iter().map(|line| line.moment.at).fold(end.at, Micros::min).saturating_sub(RECENT);
    let from = chain.story(0).iter().find(|told| told.entry.at >= first).map_or(end.event, |told| told.entry.event);
    lines.into_iter().for_each(|line| chain.quote(Rank::Essential, line));
    chain.faults(from, named);
    for node in named {
        chain.earlier_damage(from, *node);
        chain.problems(Rank::High, *node, &(from..end.event), 2);
        let last = chain.output(*node, &all).rev().filter(|line| assertions::start(&line.text).is_none());
        last.take(2).for_each(|line| chain.quote(Rank::Middle, line));
    }
}

/// Adds the last success of the clients, and what followed it.
pub(super) fn add_standstill(chain: &mut Chain<'_>) {
    let (evidence, end) = (chain.evidence, chain.end);
    let ended = evidence.operations.iter().filter(|asked| asked.ended.is_some_and(|ended| ended <= end));
    let success = ended.clone().filter(|asked| asked.operation.answered.is_some()).max_by_key(|asked| asked.last());
    let last = ended.max_by_key(|asked| asked.last());
    for (asked, words) in [(success, "the last success: "), (last, "the last operation: ")] {
        if let Some(line) = asked.map(|asked| evidence.sentence(asked, None)) {
            chain.add(Rank::Essential, Line { text: format!("{words}{}", line.text), ..line });
        }
    }
    let (from, servers) = (success.map_or(0, |asked| asked.began.event), Vec::from_iter(1..=evidence.servers));
    chain
        .story(from)
        .iter()
        .filter(|told| told.category != Category::State)
        .take(3)
        .for_each(|told| chain.tell(Rank::High, told));
    chain.faults(from, &servers);
    let mut latest = BTreeMap::new();
    let events = 0..end.event;
    let between = evidence.traffic.arrived(&events).filter(|one| one.has_data && one.from.max(one.to) <= SERVERS_MAX);
    latest.extend(between.map(|message| ((message.from.min(message.to), message.from.max(message.to)), message)));
    for message in latest.into_values().filter(|message| end.at - message.sent.at > SILENCE) {
        let (from, to, words) = (message.from, message.to, &message.words);
        let text = format!("S{from} sends S{to} the last data that arrives between them: {words}");
        chain.add(Rank::Essential, Line::new(message.sent, '→', &text));
    }
    for node in servers {
        // A Rust program outlives the panic of a thread or a task.
        let restart = chain.story(0).iter().rfind(|told| told.node == node && told.category == Category::Restart);
        let life = restart.map_or(0, |told| told.entry.event)..end.event;
        let panic = chain.output(node, &life).skip_while(|line| !begins_crash(&line.text));
        panic.take(2).for_each(|line| chain.quote(Rank::Essential, line));
        chain.problems(Rank::Middle, node, &(from..end.event), 1);
        let role = chain
            .story(0)
            .iter()
            .rfind(|told| told.node == node && matches!(told.category, Category::Leads | Category::State));
        role.into_iter().for_each(|told| chain.tell(Rank::Middle, told));
    }
}
