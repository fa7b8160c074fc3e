//! Writes and parses the status lines of the *built-in client*, which raftbox runs to send requests to real servers.
//!
//! Besides the history of its operations, the client prints lines for the checkers and the scheduler:
//!
//! ```text
//! request add succeeds at S2: 200 OK    ClientLine::Request
//! state of S1: applied=7                ClientLine::State
//! etcd-watch is violated: ...           ClientLine::Check
//! ```
//!
//! Printed lines are events, and the hash of a run covers them. So their words must stay.
//!
//! The user describes the servers and their requests in a *cluster file*. An *adapter* is the user's own code that
//! sends the requests instead. The *operator* is the simulated administrator that adds and removes servers.

pub mod etcd;

use raftbox_event::{Effect, Endpoint, Event, NodeId, is_client};
use std::fmt;
use std::str::FromStr;

/// The meaning of each reply is clear. Otherwise the run has no result; this property never fails it.
///
/// - Servers need: the built-in client
pub const REPLIES: &str = "client-replies";
/// The properties that the client checks by itself, each with its claim.
pub const CHECKS: &[(&str, &str)] =
    &[etcd::CLAIMS[0], etcd::CLAIMS[1], etcd::CLAIMS[2], (REPLIES, "The built-in client understands each reply")];
/// The name of the request with which the client learns whether it can delete.
pub const DEFAULT_DELETE: &str = "default delete";

const MISTAKE: &str = "mistake in [client]: ";
const UNSENT: &str = "the client never sends: ";
const SENDS: &str = "admin sends to ";
const REQUEST: &str = "request ";
const ANSWER: &str = "answer to order ";
const SUCCEEDS: &str = " succeeds at ";
const FAILS: &str = " fails at ";
const STATE: &str = "state of ";
const INCOMPLETE_STATE: &str = "incomplete state of ";
const HOLDS: &str = " holds: ";
const IS_VIOLATED: &str = " is violated: ";
const IS_UNDECIDED: &str = " is undecided: ";

/// A report of the built-in client.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum ClientLine {
    /// The client cannot use the servers as the cluster file describes, for this reason.
    Mistake(String),
    /// The client has no request for these operations.
    Unsent(UnsentOperations),
    /// An administrative request goes to a server, with its placeholders filled. Only a cluster with an operator has
    /// this line.
    Sends { server: NodeId, request: String },
    /// A server has replied to an administrative request.
    Request { name: String, succeeds: bool, server: NodeId, reply: String },
    /// The [order](raftbox_event::Order) with this id has ended: an operation that the scenario has told the client to
    /// send to a chosen server. The text has the form of the key `answer` in the scenario's step `request`.
    Answer { id: u32, text: String },
    /// A server has replied to the request for its state.
    State { server: NodeId, state: String },
    /// The client ends without knowing whether a server has caught up, because it could not read all of its state.
    IncompleteState { server: NodeId, why: String },
    /// The result for one of the [`CHECKS`].
    Check { property: &'static str, holds: bool, text: String },
    /// The client cannot decide one of the [`CHECKS`]. Its history is still true.
    Undecided { property: &'static str, why: String },
}

/// The optional operations on registers that a client lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnsentOperations {
    /// Whether it cannot compare-and-set.
    pub cas: bool,
    /// Whether it cannot delete.
    pub delete: bool,
    /// Whether they would be functions of an adapter, and not requests in the cluster file.
    pub has_adapter: bool,
}

const BY_ADAPTER: &str = " (by its adapter)";

impl UnsentOperations {
    /// Returns their names, as in a history and in a cluster file.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let cas = self.cas.then_some("cas");
        let delete = self.delete.then_some("delete");
        cas.into_iter().chain(delete)
    }

    fn parse(text: &str) -> Self {
        Self { cas: text.contains("cas"), delete: text.contains("delete"), has_adapter: text.ends_with(BY_ADAPTER) }
    }
}

/// The error for a line that is no [`ClientLine`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OtherLine;

impl fmt::Display for ClientLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mistake(why) => write!(f, "{MISTAKE}{why}"),
            Self::Unsent(unsent) => {
                let names = Vec::from_iter(unsent.names()).join(", ");
                write!(f, "{UNSENT}{names}{}", if unsent.has_adapter { BY_ADAPTER } else { "" })
            }
            Self::Sends { server, request } => write!(f, "{SENDS}S{server}: {request}"),
            Self::Request { name, succeeds, server, reply } => {
                write!(f, "{REQUEST}{name}{}S{server}: {reply}", if *succeeds { SUCCEEDS } else { FAILS })
            }
            Self::Answer { id, text } => write!(f, "{ANSWER}{id}: {text}"),
            Self::Undecided { property, why } => write!(f, "{property}{IS_UNDECIDED}{why}"),
            Self::State { server, state } => write!(f, "{STATE}S{server}: {state}"),
            Self::IncompleteState { server, why } => write!(f, "{INCOMPLETE_STATE}S{server}: {why}"),
            Self::Check { property, holds, text } => {
                write!(f, "{property}{}{text}", if *holds { HOLDS } else { IS_VIOLATED })
            }
        }
    }
}

impl FromStr for ClientLine {
    type Err = OtherLine;

    fn from_str(line: &str) -> Result<Self, OtherLine> {
        if let Some(why) = line.strip_prefix(MISTAKE) {
            return Ok(Self::Mistake(why.into()));
        }
        if let Some(operations) = line.strip_prefix(UNSENT) {
            return Ok(Self::Unsent(UnsentOperations::parse(operations)));
        }
        if let Some((server, request)) = line.strip_prefix(SENDS).and_then(server_and_reply) {
            return Ok(Self::Sends { server, request });
        }
        if let Some((server, why)) = line.strip_prefix(INCOMPLETE_STATE).and_then(server_and_reply) {
            return Ok(Self::IncompleteState { server, why });
        }
        if let Some((id, text)) = parse_answer(line) {
            return Ok(Self::Answer { id, text: text.into() });
        }
        parse_request(line).or_else(|| parse_state(line)).or_else(|| parse_check(line)).ok_or(OtherLine)
    }
}

/// Whether a line of a machine is a [`ClientLine::Sends`].
#[must_use]
pub fn is_sending(node: NodeId, line: &str) -> bool {
    is_client(node) && line.starts_with(SENDS)
}

/// Returns the id and the text of a [`ClientLine::Answer`], if an event prints one.
#[inline]
#[must_use]
pub fn answer_in<'a>(event: &Event<'a>) -> Option<(u32, &'a str)> {
    let Event::Effect(Effect::Printed { node, line }) = *event else { return None };
    if !is_client(node) || !line.starts_with(ANSWER.as_bytes()) {
        return None;
    }
    parse_answer(str::from_utf8(line).ok()?)
}

fn parse_answer(line: &str) -> Option<(u32, &str)> {
    let (id, text) = line.strip_prefix(ANSWER)?.split_once(": ")?;
    Some((id.parse().ok()?, text))
}

fn parse_request(line: &str) -> Option<ClientLine> {
    let rest = line.strip_prefix(REQUEST)?;
    // The reply can contain these words too, so the first occurrence counts.
    let (end, result) = [SUCCEEDS, FAILS].into_iter().filter_map(|result| Some((rest.find(result)?, result))).min()?;
    let (server, reply) = server_and_reply(&rest[end + result.len()..])?;
    Some(ClientLine::Request { name: rest[..end].into(), succeeds: result == SUCCEEDS, server, reply })
}

fn parse_state(line: &str) -> Option<ClientLine> {
    let (server, state) = server_and_reply(line.strip_prefix(STATE)?)?;
    Some(ClientLine::State { server, state })
}

fn parse_check(line: &str) -> Option<ClientLine> {
    CHECKS.iter().find_map(|&(property, _)| {
        let rest = line.strip_prefix(property)?;
        if let Some(why) = rest.strip_prefix(IS_UNDECIDED) {
            return Some(ClientLine::Undecided { property, why: why.into() });
        }
        let text = rest.strip_prefix(HOLDS).or_else(|| rest.strip_prefix(IS_VIOLATED))?;
        Some(ClientLine::Check { property, holds: rest.starts_with(HOLDS), text: text.into() })
    })
}

/// Parses a text such as `S2: 200 OK`.
fn server_and_reply(text: &str) -> Option<(NodeId, String)> {
    let (server, reply) = text.split_once(": ")?;
    Some((Endpoint::parse(server)?.program(), reply.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_keeps_its_bytes_and_reads_back() {
        let request = |succeeds, reply: &str| ClientLine::Request {
            name: "POST /a".into(),
            succeeds,
            server: 2,
            reply: reply.into(),
        };
        let check = |holds| ClientLine::Check { property: etcd::WATCH, holds, text: "a: b".into() };
        for (line, text) in [
            (ClientLine::Mistake("no port".into()), "mistake in [client]: no port"),
            (
                ClientLine::Unsent(UnsentOperations { cas: true, delete: true, has_adapter: true }),
                "the client never sends: cas, delete (by its adapter)",
            ),
            (ClientLine::Sends { server: 1, request: "PUT /a: b".into() }, "admin sends to S1: PUT /a: b"),
            (request(true, ""), "request POST /a succeeds at S2: "),
            (request(false, "it succeeds at S1: go"), "request POST /a fails at S2: it succeeds at S1: go"),
            (ClientLine::Answer { id: 7, text: "not swapped".into() }, "answer to order 7: not swapped"),
            (ClientLine::State { server: 3, state: "index: 7".into() }, "state of S3: index: 7"),
            (ClientLine::Undecided { property: REPLIES, why: "a".into() }, "client-replies is undecided: a"),
            (ClientLine::IncompleteState { server: 3, why: "a: b".into() }, "incomplete state of S3: a: b"),
            (check(true), "etcd-watch holds: a: b"),
            (check(false), "etcd-watch is violated: a: b"),
        ] {
            assert_eq!(line.to_string(), text);
            assert_eq!(text.parse(), Ok(line));
        }
        for other in ["", "request 7 fails at once", "state of the art: none", "my rule is violated: no"] {
            assert_eq!(other.parse::<ClientLine>(), Err(OtherLine));
        }
    }
}
