//! The details after the log in a server's row of a figure, such as "timeout in 120 ms", "x is 3" or "slow clock".
//!
//! A lesson asks for each [`Detail`] that it needs. Faults of a disk or a clock are always shown. The result is a list
//! of [`Token`]s, the words and small drawings that the page or the terminal puts side by side.

use crate::figure::model::Token;
use crate::figure::scene::Scene;
use raftbox_abi::note::Role;
use raftbox_event::{Micros, NodeId, printable};
use raftbox_explain::view::node::Node;
use raftbox_scenario::teaching::Detail;

/// The most keys of a state machine that a row shows.
const KEYS_MAX: usize = 2;
/// The most characters of a key or a value.
const TEXT_MAX: usize = 12;

/// Returns one detail of a server; `None` if it does not apply to the server, or is shown elsewhere in the figure.
pub(super) fn describe_detail(scene: &Scene<'_>, id: NodeId, detail: Detail) -> Option<Vec<Token>> {
    let node = scene.node(id);
    match detail {
        Detail::Timers => describe_timer(scene, node),
        Detail::Data => describe_data(node),
        Detail::Members => describe_members(node),
        Detail::Leases if node.noted.role == Some(Role::Leader) => Some(describe_lease(node, scene.at)),
        _ => None,
    }
}

/// Returns the current faults of the disk and the clock of a server that is up.
pub(super) fn describe_faults(scene: &Scene<'_>, id: NodeId) -> Vec<Token> {
    if !scene.view.is_up(id) {
        return Vec::new();
    }
    let current = scene.recording.tables().bands.at(scene.events.saturating_sub(1));
    current.filter_map(|band| band.fault.row_note(id)).map(|words| Token::Fault(words.into())).collect()
}

/// The election timer of a server that does not lead.
struct ElectionTimer {
    left: Micros,
    timeout: Micros,
}

fn election_timer(node: &Node, now: Micros) -> Option<ElectionTimer> {
    if !matches!(node.noted.role, Some(Role::Follower | Role::Candidate | Role::PreCandidate)) {
        return None;
    }
    let (left, timeout) = node.alarm?.left(now)?;
    Some(ElectionTimer { left, timeout })
}

fn describe_timer(scene: &Scene<'_>, node: &Node) -> Option<Vec<Token>> {
    let left = election_timer(node, scene.at)?.left;

    // The timers of all servers have one scale, so the reader sees which runs out first.
    let timers = scene.view.shown().filter_map(|(id, _)| election_timer(scene.node(id), scene.at));
    let longest_timeout = timers.map(|timer| timer.timeout).max()?;
    let percent_left = left.saturating_mul(100) / longest_timeout.max(1);
    Some(vec![Token::Timer(percent_left), Token::Text(format!("timeout in {}", format_duration(left)))])
}

/// Returns the first keys of the state machine, with their values.
fn describe_data(node: &Node) -> Option<Vec<Token>> {
    if !node.noted.state.is_up() {
        return None;
    }
    let shorten = |bytes| String::from_iter(printable(&String::from_utf8_lossy(bytes)).chars().take(TEXT_MAX));
    let mut pairs = Vec::new();
    for (key, value) in node.machine.values()?.take(KEYS_MAX) {
        pairs.push(format!("{} is {}", shorten(key), shorten(value)));
    }
    Some(vec![Token::Text(if pairs.is_empty() { "no data".into() } else { pairs.join(", ") })])
}

/// Returns the configuration that a server uses. A joint one is shown as the old voters `+` the new members.
fn describe_members(node: &Node) -> Option<Vec<Token>> {
    let members = node.members.as_ref().filter(|members| !members.voters.is_empty())?;
    let new = Token::Members(members.voters.clone(), members.learners.clone());
    if members.outgoing.is_empty() {
        return Some(vec![new]);
    }
    let old = Token::Members(members.outgoing.clone(), Vec::new());
    Some(vec![old, Token::Text("+".into()), new])
}

fn describe_lease(leader: &Node, now: Micros) -> Vec<Token> {
    match leader.lease.saturating_sub(leader.clock.local(now)) {
        0 => vec![Token::Text("no lease".into())],
        // The time is a token of its own, because only a change of the first token marks a detail as new.
        left => vec![Token::Text("lease for".into()), Token::Text(format_duration(left))],
    }
}

/// Rounds a duration to a form such as `120 ms` or `1.25 s`.
fn format_duration(micros: Micros) -> String {
    let millis = micros.saturating_add(500) / 1000;
    if millis < 1000 {
        return format!("{millis} ms");
    }
    let hundredths = (millis + 5) / 10;
    format!("{}.{:02} s", hundredths / 100, hundredths % 100)
}
