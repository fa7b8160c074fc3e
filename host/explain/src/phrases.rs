//! The words for operations, replies, roles, clocks and members.
//!
//! Every description of a run uses them: event lines, sentences, the story and the views. So one thing has the same
//! words everywhere. Each function only formats its arguments.
//!
//! `S2` is a server and `C1` a client. The IDs of nodes start at 1, so 0 means "none". A log entry is `index@term`.
//! A *guest* is a Raft module for raftbox's own interface. It reports its steps in *notes*, and its clients speak the
//! protocol of [`raftbox_abi::client`].

use raftbox_abi::client::{Attempt, Operation, Outcome, Reason, Reply, Request};
use raftbox_abi::figure2::{self, Replication, ReplicationNote};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{ReadMode, Role};
use raftbox_abi::source;
use raftbox_check::history;
use raftbox_event::units::Span;
use raftbox_event::{Endpoint, Micros, NodeId, one_line};
pub use raftbox_event::{names, printable};
use raftbox_observe::links::Cuts;

/// Describes a message between guests, as the guest does.
pub type Describe<'a> = &'a mut dyn FnMut(&[u8]) -> Option<String>;

/// Whether [`level`] calls this log level "error".
pub(crate) fn is_error_level(level: u32) -> bool {
    matches!(level, 0 | 1)
}

/// Returns the name of a log level.
#[must_use]
pub fn level(level: u32) -> &'static str {
    match level {
        0 | 1 => "error",
        2 => "warn",
        3 => "info",
        4 => "debug",
        _ => "trace",
    }
}

/// Describes a line that a node logs: `S2 logs warn: slow disk`.
#[must_use]
pub fn log_line(node: NodeId, log_level: u32, text: &str) -> String {
    format!("{} logs {}: {}", Endpoint::of_node(node), level(log_level), one_line(text))
}

/// The most bytes that a quoted text shows.
pub const QUOTED_MAX: usize = 24;

/// Returns bytes as a quoted text, or their number if there are many.
fn quoted(bytes: &[u8]) -> String {
    if bytes.len() > QUOTED_MAX { format!("({} bytes)", bytes.len()) } else { format!("\"{}\"", bytes.escape_ascii()) }
}

/// Returns a key without quotes if it is a short and plain word, and else like any other bytes.
fn key_name(key: &[u8]) -> String {
    let is_plain = !key.is_empty() && key.len() <= QUOTED_MAX && key.iter().all(u8::is_ascii_graphic);
    if is_plain { String::from_utf8_lossy(key).into_owned() } else { quoted(key) }
}

/// Says how a node makes a read linearizable, or that it does not.
#[must_use]
pub fn read_mode(mode: ReadMode) -> &'static str {
    match mode {
        ReadMode::Log => "through the log",
        ReadMode::Index => "by read index",
        ReadMode::Lease => "by lease",
        ReadMode::Local => "from local state",
    }
}

/// Describes the operation that a client requests: `put k1 "7"`.
#[must_use]
pub fn operation(operation: &Operation<'_>) -> String {
    match operation {
        Operation::Register => "open a session".into(),
        Operation::Get(key) => format!("get {}", key_name(key)),
        Operation::Put(key, value) => format!("put {} {}", key_name(key), quoted(value)),
        Operation::Delete(key) => format!("delete {}", key_name(key)),
        Operation::CompareAndSet(key, old, new) => {
            let old = old.map_or("absent".into(), quoted);
            format!("set {} to {} if it is {old}", key_name(key), quoted(new))
        }
        Operation::Append(key, value) => format!("append {} {}", key_name(key), quoted(value)),
        Operation::Increment(key, by) => format!("increment {} by {by}", key_name(key)),
        Operation::Transfer(to) => format!("make S{to} the leader"),
        Operation::Read(mode, key) => format!("get {}, {}", key_name(key), read_mode(*mode)),
        Operation::Compact => "take a snapshot".into(),
        Operation::Members { voters, learners, gone } => {
            let mut changes = Vec::new();
            for (verb, nodes) in [("add voters", voters), ("add learners", learners), ("remove", gone)] {
                if !nodes.is_empty() {
                    let servers = nodes.iter().map(|id| Endpoint::Node((*id).into()));
                    changes.push(format!("{verb} {}", names(servers)));
                }
            }
            format!("members: {}", changes.join(", "))
        }
    }
}

/// Describes the call of an operation in a checked history: `put "7" of "k1"`. A single register's key is left out.
pub(crate) fn describe_call(operation: &history::Operation) -> String {
    let (call, _answer) = operation.words();
    if operation.key == history::REGISTER || operation.is_transaction() {
        call
    } else {
        format!("{call} of {}", history::shown(&operation.key))
    }
}

/// Describes the operation in the body of a client's request.
pub(super) fn describe_request(body: &[u8]) -> String {
    match Request::decode(body) {
        Some(request) => operation(&request.operation),
        None => malformed(body),
    }
}

fn malformed(body: &[u8]) -> String {
    format!("{} malformed bytes", body.len())
}

/// Names the attempt that a request or a reply belongs to. Events pack it into one number with its operation.
pub(super) fn attempt_suffix(packed: u64) -> String {
    let Attempt { operation, attempt } = Attempt::unpack(packed);
    format!(" (operation {operation}, attempt {attempt})")
}

/// Describes the answer that a client gets.
#[must_use]
pub fn reply(body: &[u8]) -> String {
    match Reply::decode(body) {
        None => malformed(body),
        Some(Reply::Ok(outcome)) => describe_outcome(&outcome),
        Some(Reply::Redirect(0)) => "not the leader; no leader known".into(),
        Some(Reply::Redirect(leader)) => format!("not the leader; ask S{leader}"),
        Some(Reply::Refused(reason)) => format!("rejected: {}", describe_rejection(reason)),
        Some(Reply::SessionExpired) => "the session has expired".into(),
    }
}

fn describe_outcome(outcome: &Outcome<'_>) -> String {
    match outcome {
        Outcome::Done => "done".into(),
        Outcome::Session(session) => format!("session {session} opened"),
        Outcome::Value(None) => "no such key".into(),
        Outcome::Value(Some(value)) => quoted(value),
        Outcome::Swapped(true) => "set".into(),
        Outcome::Swapped(false) => "not set: the value differs".into(),
        Outcome::Length(length) => format!("new length {length}"),
        Outcome::Number(number) => format!("new value {number}"),
        Outcome::Undefined => "no effect: the value has another type".into(),
    }
}

fn describe_rejection(reason: Reason) -> &'static str {
    match reason {
        Reason::LogFull => "the log is full",
        Reason::Malformed => "malformed request",
        Reason::Members => "member change not allowed",
        Reason::NoVoter => "only a voter can lead",
        Reason::Stale => "a later operation was already applied",
    }
}

// The words for the steps of Raft, each named after its verb. They follow the name of a server: "S2 appends 7@3".

/// Describes a new role. `term` is 0 if it is not known.
pub(crate) fn becomes(role: Role, term: u64) -> String {
    match (role, term) {
        (Role::Leader, 0) => "leads the cluster".into(),
        (Role::Leader, _) => format!("leads term {term}"),
        (_, 0) => format!("becomes {}", role.word()),
        _ => format!("becomes {} in term {term}", role.word()),
    }
}

/// Returns the main clause about a new leader, such as `S2 leads term 3`. With the term 0, it names no term.
#[must_use]
pub fn leads(node: NodeId, term: u64) -> String {
    format!("{} {}", Endpoint::of_node(node), becomes(Role::Leader, term))
}

pub(crate) fn appends(index: u64, term: u64) -> String {
    format!("appends {index}@{term}")
}

pub(crate) fn removes(from: u64) -> String {
    format!("removes its entries from {from} on")
}

pub(crate) fn commits(index: u64) -> String {
    format!("commits the entries up to {index}")
}

/// Describes a vote. `term` is 0 if it is not known.
pub(crate) fn votes_for(node: NodeId, term: u64) -> String {
    if term == 0 { format!("votes for S{node}") } else { format!("votes for S{node} in term {term}") }
}

pub(crate) fn takes_snapshot(index: u64, term: u64) -> String {
    format!("takes a snapshot up to {index}@{term}")
}

/// The words for a node that takes over the snapshot of its leader.
pub const INSTALLS: &str = "installs a snapshot";

pub(crate) fn installs(index: u64, term: u64) -> String {
    format!("{INSTALLS} up to {index}@{term}")
}

/// Describes the new role of a node as a whole sentence. `leader` is 0 if the node knows none.
#[must_use]
pub fn role(node: NodeId, role: Role, term: u64, leader: NodeId) -> String {
    match role {
        Role::Leader | Role::Candidate => format!("S{node} {}", becomes(role, term)),
        Role::Follower | Role::Learner if leader == 0 => {
            format!("S{node} becomes {} in term {term}, leader unknown", role.word())
        }
        Role::Follower | Role::Learner => format!("S{node} becomes {} of S{leader} in term {term}", role.word()),
        // A pre-candidate keeps its term, and asks about the next one.
        Role::PreCandidate => format!("S{node} starts a pre-vote for term {}", term.saturating_add(1)),
    }
}

/// Says that a leader steps down. `reason` follows its name, as in "hears no majority". `new_leader` can be 0.
pub(super) fn steps_down(node: NodeId, term: u64, reason: &str, new_leader: NodeId) -> String {
    let follows = if new_leader == 0 { String::new() } else { format!(", to follow S{new_leader}") };
    format!("S{node} {reason} and steps down as leader of term {term}{follows}")
}

/// Describes a configuration: its voters, in a joint one also the old voters, and its learners.
#[must_use]
pub fn describe_members(voters: &[NodeId], outgoing: &[NodeId], learners: &[NodeId]) -> String {
    let mut text = format!("voters {}", node_names(voters));
    for (kind, nodes) in [("old voters", outgoing), ("learners", learners)] {
        if !nodes.is_empty() {
            text += &format!("; {kind} {}", node_names(nodes));
        }
    }
    text
}

/// The most cut links that a text names.
const LINKS_MAX: usize = 4;

/// Describes the cut links, if there are any. Those between servers come first.
pub(crate) fn cut_links(cuts: &Cuts) -> Option<String> {
    let mut links = Vec::from_iter(cuts.iter());
    links.sort_by_key(|link| !matches!(link, (Endpoint::Node(_), Endpoint::Node(_))));

    // A link that is cut in both directions is named once.
    let mut link_names = Vec::new();
    for (from, to) in links {
        if !cuts.is_cut(to, from) {
            link_names.push(format!("{from}→{to}"));
        } else if from < to {
            link_names.push(format!("{from}–{to}"));
        }
    }

    // If the links form a partition, its sides say more than a list.
    match link_names.len() {
        0 => None,
        2.. if let Some(sides) = cuts.sides() => Some(format!("split: {sides}")),
        1..=LINKS_MAX => Some(format!("cut: {}", link_names.join(", "))),
        count => Some(format!("cut: {} and {} more", link_names[..LINKS_MAX].join(", "), count - LINKS_MAX)),
    }
}

/// Formats a duration in milliseconds with one decimal, rounded down: `1.5 ms`.
#[must_use]
pub fn milliseconds(micros: Micros) -> String {
    format!("{}.{} ms", micros / 1000, micros % 1000 / 100)
}

/// Formats an ordinal number: `1st`, `2nd`, `3rd`, but `11th`.
pub(super) fn ordinal(number: u32) -> String {
    let ending = match number % 10 {
        _ if (11..=13).contains(&(number % 100)) => "th",
        1 => "st",
        2 => "nd",
        3 => "rd",
        _ => "th",
    };
    format!("{number}{ending}")
}

/// Lists the names of nodes: `S1, S2 and S4`.
#[must_use]
pub fn node_names<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
    names(ids.into_iter().map(|id| Endpoint::Node(*id)))
}

/// Lists the names of sorted nodes. If they are three or more without a gap, returns their range: `S1 to S5`.
pub(super) fn node_range(nodes: &[NodeId]) -> String {
    match nodes {
        [first, _, .., last] if (last - first + 1) as usize == nodes.len() => format!("S{first} to S{last}"),
        _ => node_names(nodes),
    }
}

/// Says how a clock jumped, and how fast it runs. `jump` is in microseconds, and the drift `ppm` in parts per million.
#[must_use]
pub fn clock(jump: i64, ppm: i32) -> String {
    const SECOND: Micros = 1_000_000;

    let drift = describe_drift(ppm);
    if jump == 0 {
        return drift;
    }

    // "1h" is easier to read than "3600000.0 ms".
    let micros = jump.unsigned_abs();
    let is_long_and_round = micros >= 60 * SECOND && micros.is_multiple_of(SECOND);
    let distance = if is_long_and_round { Span(micros).to_string() } else { milliseconds(micros) };
    let direction = if jump > 0 { "ahead" } else { "back" };
    format!("jumps {direction} by {distance} and {drift}")
}

/// Describes the drift of a clock in percent: 12,345 ppm is `runs 1.23 % fast`.
fn describe_drift(ppm: i32) -> String {
    if ppm == 0 {
        return "runs normally".to_owned();
    }
    let direction = if ppm > 0 { "fast" } else { "slow" };
    let hundredths_of_percent = ppm.unsigned_abs() / 100;
    format!("runs {}.{:02} % {direction}", hundredths_of_percent / 100, hundredths_of_percent % 100)
}

/// Returns at most `max_chars` characters of a text, and then `…` if it has more.
pub(crate) fn shortened(text: &str, max_chars: usize) -> String {
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.into(),
    }
}

/// Describes a note about a message that a node sends or receives, to follow the name of that node.
pub(crate) fn describe_rpc(RpcNote { is_sent, peer, rpc, .. }: RpcNote) -> String {
    let vote_kind = |is_pre_vote| if is_pre_vote { "pre-vote" } else { "vote" };
    let message = match rpc {
        Rpc::RequestVote { term, last: (last_index, last_term), is_pre_vote } => {
            let vote = vote_kind(is_pre_vote);
            format!("a request for a {vote} in term {term} with the last entry {last_index}@{last_term}")
        }
        Rpc::Vote { term, is_granted, is_pre_vote } => {
            let result = if is_granted { "granted" } else { "denied" };
            format!("a {result} {} in term {term}", vote_kind(is_pre_vote))
        }
        Rpc::Acknowledge { term, index } => format!("an acknowledgement of index {index} in term {term}"),
        _ => "a message".into(),
    };
    describe_transfer(is_sent, peer, &message)
}

/// Describes a note about a script's source location, its error or its appends, to follow the name of its node. Returns
/// `None` for an unknown kind.
pub(crate) fn describe_script_note(kind: u32, body: &[u8]) -> Option<String> {
    if kind == source::ERROR {
        return Some(format!("stops at {}", String::from_utf8_lossy(body)));
    }
    if kind == source::LOCATION {
        return Some(match source::decode(body)?.first() {
            Some(call) => format!("is at {}:{}, in {}", call.file, call.line, call.function),
            None => "leaves its source".into(),
        });
    }
    if kind == figure2::COMPLETE {
        return Some("promises to note each step and each message".into());
    }

    let ReplicationNote { is_sent, peer, message } = ReplicationNote::decode(kind, body)?;
    let message = match message {
        Replication::Append { term, prev_index, prev_term, entry_count, leader_commit } => {
            let entries = match entry_count {
                0 => "a heartbeat".into(),
                1 => "1 entry".into(),
                _ => format!("{entry_count} entries"),
            };
            format!("{entries} after {prev_index}@{prev_term} in term {term} with the commit index {leader_commit}")
        }
        Replication::Reject { term } => format!("a rejection of entries in term {term}"),
    };
    Some(describe_transfer(is_sent, peer, &message))
}

fn describe_transfer(is_sent: bool, peer: NodeId, message: &str) -> String {
    if is_sent { format!("sends S{peer} {message}") } else { format!("receives {message} from S{peer}") }
}

/// A text with a capital first letter.
#[must_use]
pub fn upper(text: &str) -> String {
    let mut letters = text.chars();
    let Some(first) = letters.next() else { return String::new() };
    format!("{}{}", first.to_ascii_uppercase(), letters.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_is_described_by_its_jump_and_its_speed() {
        assert_eq!(clock(-1_500, 0), "jumps back by 1.5 ms and runs normally");
        assert_eq!(clock(3_600_000_000, 0), "jumps ahead by 1h and runs normally");
        assert_eq!(clock(0, 12_345), "runs 1.23 % fast");
    }

    #[test]
    fn a_place_in_an_order_has_its_english_ending() {
        let places = [1, 2, 3, 4, 11, 12, 21, 113].map(ordinal);
        assert_eq!(places, ["1st", "2nd", "3rd", "4th", "11th", "12th", "21st", "113th"]);
    }

    #[test]
    fn a_configuration_names_only_the_members_that_it_has() {
        assert_eq!(describe_members(&[1, 2, 3], &[], &[]), "voters S1, S2 and S3");
        assert_eq!(describe_members(&[1], &[2, 3], &[4]), "voters S1; old voters S2 and S3; learners S4");
    }

    #[test]
    fn a_member_change_is_described_by_what_it_adds_and_removes() {
        let change = Operation::Members { voters: &[4], learners: &[], gone: &[1, 2] };
        assert_eq!(operation(&change), "members: add voters S4, remove S1 and S2");
    }
}
