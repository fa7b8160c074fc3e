//! The lines for programs that make no progress: the last success, and each server's last state with what it waits for.

use super::chain::{Chain, quoted};
use super::source::Samples;
use super::{Action, Line};
use crate::evidence::{Category, Incident, Message};
use crate::phrases::node_names;
use crate::timeline::{Topic, seconds};
use crate::view::EventRef;
use raftbox_check::reasons::begins_crash;
use raftbox_check::{Breach, Clue};
use raftbox_event::{Micros, NodeId};

/// The most faults after the last success.
const FAULTS_MAX: usize = 3;

/// Adds the lines. `behind` is a server that has not caught up with the others.
pub(super) fn add(chain: &mut Chain<'_>, breach: &Breach, behind: Option<NodeId>) {
    let (evidence, end) = (chain.evidence, chain.end);
    let mut servers = Vec::from_iter(1..=evidence.servers);
    let down = Vec::from_iter(servers.iter().copied().filter(|node| last_end(chain, *node).is_some()));
    let is_needed = |node: &NodeId| behind.map_or(2 * down.len() >= servers.len(), |behind| behind == *node);
    if let Some((node, ended)) =
        down.iter().copied().filter(is_needed).find_map(|node| Some((node, last_end(chain, node)?)))
    {
        chain.end = EventRef { event: ended.entry.event, at: ended.entry.at };
        super::ends::add(chain, node);
        chain.end = end;
    }
    let mut since = EventRef::default();
    if let Some(behind) = behind {
        for clue in &breach.clues {
            let Clue::Printed(node, event) = *clue else { continue };
            let Some(line) = chain.output(node, &(event..event + 1)).next() else { continue };
            chain.add([chain.with_input(quoted(line))]);
            since = if node == behind { line.moment } else { since };
        }
        servers.retain(|node| *node == behind || chain.election(u64::MAX).is_some_and(|told| told.node == *node));
        chain.add_state(behind, &(since.event..end.event));
    } else {
        since = add_operations(chain);
    }
    add_samples(chain, since);
    let since = since.event;
    for node in &servers {
        add_panic(chain, *node);
        chain.add(last_state(chain, *node));
    }
    for node in &servers {
        chain.add(chain.problem(*node, &(since.max(chain.life_start(*node, end.event))..end.event)));
    }
    let is_fault =
        |told: &&Incident| told.category != Category::State && (told.node == 0 || servers.contains(&told.node));
    let faults = chain.story(since..u64::MAX).filter(is_fault).take(FAULTS_MAX);
    let first = faults.clone().find(|told| told.node != 0 && told.category != Category::Leads);
    chain.suspect = chain.suspect.or(behind).or(first.map(|told| told.node));
    chain.add(faults.map(Incident::line));
}

/// Chooses the turns after which raftbox compares the stacks of each running server: in the middle of the standstill, and at its end.
/// A deadlock can form some time after the last progress.
fn add_samples(chain: &mut Chain<'_>, progress: EventRef) {
    let restart = chain.story(progress.event..u64::MAX).rfind(|told| told.category == Category::Restart);
    let since = restart.map_or(progress.at, |told| told.entry.at).midpoint(chain.end.at);
    let turns = |node| {
        let last = chain.last(node, &[Category::Stop, Category::Restart], u64::MAX);
        if last.is_some_and(|told| matches!(told.topic, Topic::Stops(_) | Topic::Exits | Topic::ShutDown)) {
            return None;
        }
        let [middle, end] = [since, chain.end.at].map(|at| chain.evidence.traffic.last_turn(node, at));
        Some((node, [middle?, end?]))
    };
    chain.samples = Samples { since, turns: (1..=chain.evidence.servers).filter_map(turns).collect() };
}

/// Returns the end of a server that has ended by itself, and has not run since.
fn last_end<'a>(chain: &Chain<'a>, node: NodeId) -> Option<&'a Incident> {
    chain.last(node, &[Category::Stop, Category::Restart], u64::MAX).filter(|told| told.topic == Topic::Exits)
}

/// Adds the last success of the clients and their last operation. Returns the first event of that success.
fn add_operations(chain: &mut Chain<'_>) -> EventRef {
    let (evidence, end) = (chain.evidence, chain.end);
    let ended = evidence.operations.iter().filter(|asked| asked.ended.is_some_and(|ended| ended <= end));
    let success = ended.clone().filter(|asked| asked.operation.answered.is_some()).max_by_key(|asked| asked.last());
    let last = ended.max_by_key(|asked| asked.last());
    for (asked, words) in [(success, "the last success: "), (last, "the last operation: ")] {
        let line = asked.map(|asked| evidence.sentence(asked, None));
        chain.add(line.map(|line| Line {
            text: format!("{words}{}", line.text),
            label: Some(format!("{words}{}", line.label())),
            ..line
        }));
    }
    success.map(|asked| asked.began).unwrap_or_default()
}

/// A Rust program outlives the panic of a thread or a task, and a Go program that of a handler. Adds the first one in its life.
fn add_panic(chain: &mut Chain<'_>, node: NodeId) {
    let life = chain.life_start(node, u64::MAX)..chain.end.event;
    let mut lines = chain.output(node, &life).skip_while(|line| !begins_crash(&line.text)).map(quoted);
    if let Some(first) = lines.next().filter(|_| last_end(chain, node).is_none()) {
        chain.suspect.get_or_insert(node);
        chain.add([chain.with_input(first.by(Action::Panic))].into_iter().chain(lines.next()));
    }
}

/// Returns the last change of a server's state, with what the server waits for in the end.
fn last_state(chain: &Chain<'_>, node: NodeId) -> Option<Line> {
    let (traffic, end) = (&chain.evidence.traffic, chain.end);
    let states = [Category::Stop, Category::Restart, Category::Pause, Category::Leads, Category::State];
    let told = chain.last(node, &states, u64::MAX);
    if let Some(told) = told.filter(|told| told.category == Category::Stop || told.topic == Topic::Pauses) {
        return Some(told.line());
    }
    let life = chain.life_start(node, u64::MAX)..end.event;
    let is_old = |at: &Micros| *at < chain.samples.since;
    let sync = traffic.oldest_sync(node, &life).filter(is_old);
    let mut waits = Vec::from_iter(sync.map(|at| format!("it waits for a sync that began at {}", seconds(at))));
    let last_data = |from: NodeId, to: NodeId| {
        traffic.arrived(&life).rfind(|one| one.has_data && (one.from, one.to) == (from, to)).map(|one| one.sent)
    };
    // The last data between two servers can be an answer, so only one that no longer hears from anybody waits.
    let peers = (1..=chain.evidence.servers).filter(|peer| *peer != node);
    let silent = Vec::from_iter(peers.filter(|peer| {
        let heard = last_data(*peer, node);
        last_data(node, *peer).is_some_and(|sent| heard < Some(sent)) && heard.is_none_or(|heard| is_old(&heard.at))
    }));
    if !silent.is_empty() {
        waits.push(format!("it has got no data from {} since its last message", node_names(&silent)));
    }
    let sent = traffic.sent(&life).iter().rfind(|one| one.has_data && one.from == node && silent.contains(&one.to));
    let last_message = sent.map(Message::line);
    let line = told
        .filter(|told| told.category != Category::Restart)
        .map(Incident::line)
        .or(last_message)
        .or(told.map(Incident::line))?;
    Some(line.with(waits.iter().map(|wait| format!("in the end {wait}"))))
}
