//! Chooses the lines for programs that make no progress: the last success, each server's last state, and the faults since.

use super::account::Samples;
use super::chain::{Chain, quote_output};
use super::{repeated_errors, snapshots};
use crate::account_line::{ActionKind, Line};
use crate::incident::{Category, Incident};
use crate::phrases::node_names;
use crate::timeline::{Topic, seconds};
use raftbox_check::reasons::begins_crash;
use raftbox_check::{Breach, Clue};
use raftbox_event::{EventNumber, Micros, NodeId, Signal};
use raftbox_observe::EventRef;

/// The most faults after the last success.
const FAULTS_MAX: usize = 3;

/// Adds the lines. `behind` is a server that has not caught up with the others.
pub(super) fn explain(chain: &mut Chain<'_>, breach: &Breach, behind: Option<NodeId>) {
    let (evidence, end) = (chain.evidence, chain.end);
    let mut servers = Vec::from_iter(1..=evidence.servers);
    let down = Vec::from_iter(servers.iter().filter_map(|node| last_end(chain, *node)));
    // An exit explains the standstill if it is that of the server that is behind, or if no majority is left.
    let is_cause = |exit: &&&Incident| match behind {
        Some(behind) => exit.node == behind,
        None => 2 * down.len() >= servers.len(),
    };
    if let Some(exit) = down.iter().find(is_cause) {
        chain.end = EventRef::new(exit.event_number(), exit.entry.at);
        super::exits::explain_server_exit(chain, exit.node);
        chain.end = end;
    }
    // The last progress.
    let mut since = EventRef::default();
    if let Some(behind) = behind {
        for clue in &breach.clues {
            let Clue::Printed(node, event) = *clue else { continue };
            let Some(line) = chain.line_printed_in(node, event) else { continue };
            chain.add([chain.with_turn_input(quote_output(line))]);
            if node == behind {
                since = line.moment;
            }
        }
        // Only that server and the leader matter.
        servers.retain(|node| {
            *node == behind || chain.last_election(EventNumber::MAX).is_some_and(|incident| incident.node == *node)
        });
        snapshots::add_state_origin(chain, behind, &(since.number()..end.number()));
    } else {
        since = add_operations(chain);
    }
    add_samples(chain, since);
    let since = since.number();
    let servers_with_errors = repeated_errors::add(chain, &servers, &(since..end.number()));
    for node in &servers {
        add_panic(chain, *node);
        chain.add(last_state(chain, *node));
    }
    for node in servers.iter().filter(|node| !servers_with_errors.contains(node)) {
        let events = since.max(chain.life_start(*node, end.number()))..end.number();
        chain.add(chain.last_problem_line(*node, &events).map(|line| line.with_action(ActionKind::Log)));
    }
    let is_fault = |incident: &&Incident| {
        incident.category != Category::State && (incident.node == 0 || servers.contains(&incident.node))
    };
    let faults = chain.incidents(since..EventNumber::MAX).filter(is_fault).take(FAULTS_MAX);
    let first = faults.clone().find(|incident| incident.node != 0 && incident.category != Category::Leads);
    chain.blame(behind);
    chain.blame(first.map(|incident| incident.node));
    chain.add(faults.map(Incident::line));
}

/// Chooses the turns after which raftbox compares the stacks of each running server: in the middle of the standstill, and at its end.
/// A deadlock can form some time after the last progress.
fn add_samples(chain: &mut Chain<'_>, progress: EventRef) {
    let restart =
        chain.incidents(progress.number()..EventNumber::MAX).rfind(|incident| incident.category == Category::Restart);
    let since = restart.map_or(progress.at, |incident| incident.entry.at).midpoint(chain.end.at);
    let turns = |node| {
        let last = chain.last_incident(node, &[Category::Stop, Category::Restart], EventNumber::MAX);
        if last.is_some_and(|incident| {
            matches!(incident.topic, Topic::Stops(_) | Topic::Signal(Signal::Kill) | Topic::Exits | Topic::ShutDown)
        }) {
            return None;
        }
        let [middle, end] = [since, chain.end.at].map(|at| chain.evidence.traffic.last_wakeup(node, at));
        Some((node, [middle?, end?]))
    };
    chain.samples = Samples { since, turns: (1..=chain.evidence.servers).filter_map(turns).collect() };
}

/// Returns the end of a server that has ended by itself, and has not run since.
fn last_end<'a>(chain: &Chain<'a>, node: NodeId) -> Option<&'a Incident> {
    chain
        .last_incident(node, &[Category::Stop, Category::Restart], EventNumber::MAX)
        .filter(|incident| incident.topic == Topic::Exits)
}

/// Adds the last success of the clients and their last operation. Returns the first event of that success.
fn add_operations(chain: &mut Chain<'_>) -> EventRef {
    let (evidence, end) = (chain.evidence, chain.end);
    let ended = evidence.operations.iter().filter(|op| op.ended.is_some_and(|ended| ended <= end));
    let success = ended.clone().filter(|op| op.operation.answered.is_some()).max_by_key(|op| op.last_event());
    let last = ended.max_by_key(|op| op.last_event());
    for (op, words) in [(success, "the last success: "), (last, "the last operation: ")] {
        let Some(op) = op else { continue };
        let line = evidence.operation_line(op, None);
        let (text, label) = (format!("{words}{}", line.text), format!("{words}{}", line.label()));
        chain.add([Line { text, label: Some(label), ..line }]);
    }
    success.map(|op| op.began).unwrap_or_default()
}

/// Adds the first panic that a server has survived. A Rust program outlives that of a thread, and a Go program that of a handler.
fn add_panic(chain: &mut Chain<'_>, node: NodeId) {
    let life = chain.life_start(node, EventNumber::MAX)..chain.end.number();
    let mut lines = chain.output(node, &life).skip_while(|line| !begins_crash(&line.text)).map(quote_output);
    if last_end(chain, node).is_none()
        && let Some(first) = lines.next()
    {
        chain.blame(Some(node));
        chain.add([chain.with_turn_input(first.with_action(ActionKind::Panic))].into_iter().chain(lines.next()));
    }
}

/// Returns the last change of a server's state, with what the server waits for in the end.
fn last_state(chain: &Chain<'_>, node: NodeId) -> Option<Line> {
    let (traffic, end) = (&chain.evidence.traffic, chain.end);
    let states = [Category::Stop, Category::Restart, Category::Pause, Category::Leads, Category::State];
    let last = chain.last_incident(node, &states, EventNumber::MAX);
    if let Some(stop) = last
        && stop.stops_server()
    {
        return Some(stop.line());
    }
    let life = chain.life_start(node, EventNumber::MAX)..end.number();
    let is_old = |at: &Micros| *at < chain.samples.since;
    let sync = chain.evidence.disk_writes.oldest_pending_sync(node, &life).filter(is_old);
    let mut waits = Vec::from_iter(sync.map(|at| format!("it waits for a sync that began at {}", seconds(at))));
    let last_data = |from: NodeId, to: NodeId| {
        traffic.arrived_in(&life).rfind(|one| one.has_data && (one.from, one.to) == (from, to)).map(|one| one.sent)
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
    let sent = traffic.sent_in(&life).iter().rfind(|one| one.has_data && one.from == node && silent.contains(&one.to));
    // A reported role says most. An unanswered message says more than a mere restart.
    let line = match (last, sent) {
        (Some(role), _) if role.category != Category::Restart => role.line(),
        (_, Some(message)) => message.line(),
        (restart, None) => restart?.line(),
    };
    Some(line.with_clauses(waits.iter().map(|wait| format!("in the end {wait}"))))
}
