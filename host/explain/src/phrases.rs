//! The words for operations, replies, roles, clocks and members.
//!
//! Every description of a run uses them: event lines, sentences, the timeline and the views.

use raftbox_abi::client::{Attempt, Operation, Outcome, Reason, Reply, Request};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{ReadMode, Role};
use raftbox_check::history;
use raftbox_event::units::Span;
use raftbox_event::{Endpoint, Micros, NodeId, one_line};
pub use raftbox_event::{names, printable};
use raftbox_observe::links::Cuts;

/// Describes a message between guests, as the guest does.
pub type Describe<'a> = &'a mut dyn FnMut(&[u8]) -> Option<String>;

/// The name of a log level.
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

/// A line that a node logs, as a sentence.
#[must_use]
pub fn log_line(node: NodeId, number: u32, text: &str) -> String {
    format!("{} logs {}: {}", Endpoint::of_node(node), level(number), one_line(text))
}

/// The most bytes that a quoted text shows.
pub(crate) const QUOTED_MAX: usize = 24;

/// Bytes as a quoted text, or their number if there are many.
fn quoted(bytes: &[u8]) -> String {
    if bytes.len() > QUOTED_MAX { format!("({} bytes)", bytes.len()) } else { format!("\"{}\"", bytes.escape_ascii()) }
}

/// A key without quotes, if it is a short and plain word.
fn bare(bytes: &[u8]) -> String {
    let plain = !bytes.is_empty() && bytes.len() <= 24 && bytes.iter().all(u8::is_ascii_graphic);
    if plain { String::from_utf8_lossy(bytes).into_owned() } else { quoted(bytes) }
}

/// How a node makes a read linearizable, or that it does not.
#[must_use]
pub fn read_mode(mode: ReadMode) -> &'static str {
    match mode {
        ReadMode::Log => "through the log",
        ReadMode::Index => "by read index",
        ReadMode::Lease => "by lease",
        ReadMode::Local => "from local state",
    }
}

/// The operation that a client requests.
#[must_use]
pub fn operation(operation: &Operation<'_>) -> String {
    match operation {
        Operation::Register => "open a session".into(),
        Operation::Get(key) => format!("get {}", bare(key)),
        Operation::Put(key, value) => format!("put {} {}", bare(key), quoted(value)),
        Operation::Delete(key) => format!("delete {}", bare(key)),
        Operation::CompareAndSet(key, old, new) => {
            let old = old.map_or("absent".into(), quoted);
            format!("set {} to {} if it is {old}", bare(key), quoted(new))
        }
        Operation::Append(key, value) => format!("append {} {}", bare(key), quoted(value)),
        Operation::Increment(key, by) => format!("increment {} by {by}", bare(key)),
        Operation::Transfer(to) => format!("make S{to} the leader"),
        Operation::Read(mode, key) => format!("get {}, {}", bare(key), read_mode(*mode)),
        Operation::Compact => "take a snapshot".into(),
        Operation::Members { voters, learners, gone } => {
            let some = |verb: &str, nodes: &[u8]| {
                let names = names(nodes.iter().map(|id| Endpoint::Node((*id).into())));
                (!nodes.is_empty()).then(|| format!("{verb} {names}"))
            };
            let all = [some("add voters", voters), some("add learners", learners), some("remove", gone)];
            format!("members: {}", all.into_iter().flatten().collect::<Vec<_>>().join(", "))
        }
    }
}

/// The call of an operation in a history, with its key unless there is only one: `put "7" of "k1"`.
pub(crate) fn call(operation: &history::Operation) -> String {
    let (call, _) = operation.words();
    if operation.key == history::REGISTER { call } else { format!("{call} of {}", history::shown(&operation.key)) }
}

/// The operation in the body of a client's request.
pub(super) fn request(body: &[u8]) -> String {
    let decoded = Request::decode(body);
    decoded.map_or_else(|| malformed(body), |request| operation(&request.operation))
}

fn malformed(body: &[u8]) -> String {
    format!("{} malformed bytes", body.len())
}

/// The attempt that a request or a reply belongs to, to follow its words.
pub(super) fn attempt(packed: u64) -> String {
    let Attempt { operation, attempt } = Attempt::unpack(packed);
    format!(" (operation {operation}, attempt {attempt})")
}

/// The answer that a client gets.
#[must_use]
pub fn reply(body: &[u8]) -> String {
    match Reply::decode(body) {
        None => malformed(body),
        Some(Reply::Ok(outcome)) => match outcome {
            Outcome::Done => "done".into(),
            Outcome::Session(session) => format!("session {session} opened"),
            Outcome::Value(None) => "no such key".into(),
            Outcome::Value(Some(value)) => quoted(value),
            Outcome::Swapped(true) => "set".into(),
            Outcome::Swapped(false) => "not set: the value differs".into(),
            Outcome::Length(length) => format!("new length {length}"),
            Outcome::Number(number) => format!("new value {number}"),
            Outcome::Undefined => "no effect: the value has another type".into(),
        },
        Some(Reply::Redirect(0)) => "not the leader; no leader known".into(),
        Some(Reply::Redirect(hint)) => format!("not the leader; ask S{hint}"),
        Some(Reply::Refused(reason)) => {
            let reason = match reason {
                Reason::LogFull => "the log is full",
                Reason::Malformed => "malformed request",
                Reason::Members => "member change not allowed",
                Reason::NoVoter => "only a voter can lead",
                Reason::Stale => "a later operation was already applied",
            };
            format!("rejected: {reason}")
        }
        Some(Reply::SessionExpired) => "the session has expired".into(),
    }
}

// The words for the steps of Raft. They follow the name of a guest or of a server.

/// A new role. `term` is 0 if it is not known.
pub(crate) fn becomes(role: Role, term: u64) -> String {
    match (role, term) {
        (Role::Leader, 0) => "leads the cluster".into(),
        (Role::Leader, _) => format!("leads term {term}"),
        (_, 0) => format!("becomes {}", role.word()),
        _ => format!("becomes {} in term {term}", role.word()),
    }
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

pub(crate) fn votes_for(node: NodeId, term: u64) -> String {
    if term == 0 { format!("votes for S{node}") } else { format!("votes for S{node} in term {term}") }
}

pub(crate) fn takes_snapshot(index: u64, term: u64) -> String {
    format!("takes a snapshot up to {index}@{term}")
}

pub(crate) const INSTALLS: &str = "installs a snapshot";

pub(crate) fn installs(index: u64, term: u64) -> String {
    format!("{INSTALLS} up to {index}@{term}")
}

/// The new role of a node, as a sentence.
#[must_use]
pub fn role(node: NodeId, role: Role, term: u64, leader: NodeId) -> String {
    match role {
        Role::Leader | Role::Candidate => format!("S{node} {}", becomes(role, term)),
        Role::Follower | Role::Learner if leader == 0 => {
            format!("S{node} becomes {} in term {term}, leader unknown", role.word())
        }
        Role::Follower | Role::Learner => format!("S{node} becomes {} of S{leader} in term {term}", role.word()),
        Role::PreCandidate => format!("S{node} starts a pre-vote for term {}", term.saturating_add(1)),
    }
}

/// A leader steps down. `why` follows its name; `next` is the leader that it follows now, or 0.
pub(super) fn steps_down(node: NodeId, term: u64, why: &str, next: NodeId) -> String {
    let follows = if next == 0 { String::new() } else { format!(", to follow S{next}") };
    format!("S{node} {why} and steps down as leader of term {term}{follows}")
}

/// A configuration: its voters, in a joint one also the old voters, and its learners.
pub(super) fn members(voters: &[NodeId], outgoing: &[NodeId], learners: &[NodeId]) -> String {
    let some = |kind: &str, ids: &[NodeId]| {
        if ids.is_empty() { String::new() } else { format!("; {kind} {}", node_names(ids)) }
    };
    format!("voters {}{}{}", node_names(voters), some("old voters", outgoing), some("learners", learners))
}

/// The most cut links that a text names.
const LINKS_MAX: usize = 4;

/// Describes the cut links, if there are any. Those between servers come first.
pub(crate) fn cut_links(cuts: &Cuts) -> Option<String> {
    let mut links = Vec::from_iter(cuts.iter());
    links.sort_by_key(|link| !matches!(link, (Endpoint::Node(_), Endpoint::Node(_))));
    let name = |(from, to)| {
        // A link that is cut in both directions is named once.
        if cuts.is_cut(to, from) {
            (from < to).then(|| format!("{from}–{to}"))
        } else {
            Some(format!("{from}→{to}"))
        }
    };
    let links = Vec::from_iter(links.into_iter().filter_map(name));
    Some(match links.len() {
        0 => return None,
        2.. if let Some(sides) = cuts.sides() => format!("split: {sides}"),
        1..=LINKS_MAX => format!("cut: {}", links.join(", ")),
        count => format!("cut: {} and {} more", links[..LINKS_MAX].join(", "), count - LINKS_MAX),
    })
}

/// A span in milliseconds.
#[must_use]
pub fn milliseconds(micros: Micros) -> String {
    format!("{}.{} ms", micros / 1000, micros % 1000 / 100)
}

/// A number as a place in an order: `1st`, `2nd`, `3rd`.
pub(super) fn ordinal(number: u32) -> String {
    let ending = match (number % 100 / 10, number % 10) {
        (1, _) | (_, 0 | 4..=9) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        _ => "rd",
    };
    format!("{number}{ending}")
}

/// The names of nodes as a list.
pub(super) fn node_names<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
    names(ids.into_iter().map(|id| Endpoint::Node(*id)))
}

/// The same, but a range if there are three or more in a row: `S1 to S5`.
pub(super) fn node_range(nodes: &[NodeId]) -> String {
    match nodes {
        [first, _, .., last] if (last - first + 1) as usize == nodes.len() => format!("S{first} to S{last}"),
        _ => node_names(nodes),
    }
}

/// How a clock jumped, and how fast it runs.
#[must_use]
pub fn clock(jump: i64, ppm: i32) -> String {
    let runs = if ppm == 0 {
        "runs normally".to_owned()
    } else {
        let (way, ppm) = (if ppm > 0 { "fast" } else { "slow" }, ppm.unsigned_abs());
        format!("runs {}.{:02} % {way}", ppm / 10_000, ppm % 10_000 / 100)
    };
    if jump == 0 {
        return runs;
    }
    let (way, by) = (if jump > 0 { "ahead" } else { "back" }, jump.unsigned_abs());
    let is_long = by >= 60_000_000 && by % 1_000_000 == 0;
    format!("jumps {way} by {} and {runs}", if is_long { Span(by).to_string() } else { milliseconds(by) })
}

/// Returns at most this many characters of a text, and then `…` if it has more.
pub(crate) fn shortened(text: &str, most: usize) -> String {
    text.char_indices().nth(most).map_or_else(|| text.into(), |(end, _)| format!("{}…", &text[..end]))
}

/// Describes a note about a message, to follow the name of its node.
pub(crate) fn exchange(RpcNote { is_sent, peer, rpc, .. }: RpcNote) -> String {
    let vote = |is_pre_vote| if is_pre_vote { "pre-vote" } else { "vote" };
    let what = match rpc {
        Rpc::RequestVote { term, last: (index, of), is_pre_vote } => {
            format!("a request for a {} in term {term} with the last entry {index}@{of}", vote(is_pre_vote))
        }
        Rpc::Vote { term, is_granted, is_pre_vote } => {
            format!("a {} {} in term {term}", if is_granted { "granted" } else { "denied" }, vote(is_pre_vote))
        }
        Rpc::Acknowledge { term, index } => format!("an acknowledgement of index {index} in term {term}"),
        _ => "a message".into(),
    };
    if is_sent { format!("sends S{peer} {what}") } else { format!("receives {what} from S{peer}") }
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
        assert_eq!(members(&[1, 2, 3], &[], &[]), "voters S1, S2 and S3");
        assert_eq!(members(&[1], &[2, 3], &[4]), "voters S1; old voters S2 and S3; learners S4");
    }

    #[test]
    fn a_member_change_is_described_by_what_it_adds_and_removes() {
        let change = Operation::Members { voters: &[4], learners: &[], gone: &[1, 2] };
        assert_eq!(operation(&change), "members: add voters S4, remove S1 and S2");
    }
}
