//! The quantities of a run that a condition can compare, such as `commit of S1`, with their values and their text
//! forms.
//!
//! The manual is generated from the comments of the variants.

use crate::mistake::{describe_unknown, nearest};
use crate::names::Name;
use raftbox_event::units::Span;
use raftbox_event::{ClientId, Endpoint, NodeId};
use std::fmt;
use std::str::FromStr;

/// A quantity of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantity {
    /// `winner of term 5`: The node that became the leader of this term, or `nobody`.
    Winner(u64),
    /// `elections`: How often a node became the leader. `a leader is known` is short for `elections >= 1`.
    Elections,
    /// A quantity of a node.
    Node(OfNode, NodeId),
    /// `entry 3 of S1`: The term of entry 3 in the node's log. It is 0 if the node lacks the entry, or got it only in a
    /// leader's snapshot.
    Entry(u64, NodeId),
    /// `answer to C1`: The answer to the client's last request, written like `answer` of the step `request`.
    Answer(ClientId),
    /// `time without a leader`: The total time without a leader since the first election.
    Leaderless,
    /// `lines printed by S1`: The number of lines that the server has printed.
    Lines(Endpoint),
}

/// A quantity of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OfNode {
    /// `term of S1`: The node's current term.
    Term,
    /// `role of S1`: One of `leader`, `follower`, `candidate`, `pre-candidate`, `learner`, `down`, `paused` and
    /// `unknown`.
    Role,
    /// `leader of S1`: The leader that the node follows, or `nobody`.
    Leader,
    /// `log of S1`: The index of the last entry in the node's log.
    Log,
    /// `commit of S1`: The node's commit index.
    Commit,
    /// `applied of S1`: The last index that the node has applied.
    Applied,
    /// `votes refused to S1`: How often other nodes have denied this node a vote or a pre-vote.
    VotesRefused,
    /// `appends refused by S1`: How often the node has rejected entries or a heartbeat.
    AppendsRefused,
    /// `requests refused by S1`: How often the node has rejected a client's request.
    RequestsRefused,
    /// `entries dropped by S1`: How many entries the node has deleted from the end of its log, by its notes `Truncate`.
    Dropped,
    /// `snapshots installed by S1`: How often the node has installed a leader's snapshot.
    Installed,
    /// `membership of S1`: The node's place in the last committed configuration: `voter`, `learner`, `none` or
    /// `unknown`.
    Membership,
}

/// The words before a node's name.
pub(super) const OF_NODE: &[(&str, OfNode)] = &[
    ("term of", OfNode::Term),
    ("role of", OfNode::Role),
    ("leader of", OfNode::Leader),
    ("log of", OfNode::Log),
    ("commit of", OfNode::Commit),
    ("applied of", OfNode::Applied),
    ("votes refused to", OfNode::VotesRefused),
    ("appends refused by", OfNode::AppendsRefused),
    ("requests refused by", OfNode::RequestsRefused),
    ("entries dropped by", OfNode::Dropped),
    ("snapshots installed by", OfNode::Installed),
    ("membership of", OfNode::Membership),
];

/// The words before a program's name.
const LINES: &str = "lines printed by ";

/// The roles of a node, and the states without a role.
pub(super) const ROLES: &[&str] =
    &["leader", "follower", "candidate", "pre-candidate", "learner", "down", "paused", "unknown"];

/// The values of `membership of S1`.
pub(super) const MEMBERSHIPS: &[&str] = &["voter", "learner", "none", "unknown"];

// Kinds of values, in the words of error messages. Only times and numbers have an order.
pub(super) const NODE: &str = "a node";
pub(super) const TIME: &str = "a time";
pub(super) const NUMBER: &str = "a number";

/// The value of a quantity.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Value {
    /// A number.
    Number(u64),
    /// A time.
    Time(Span),
    /// A node, or none.
    Node(Option<NodeId>),
    /// A word, or the answer to a client.
    Text(String),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "{number}"),
            Self::Time(span) => write!(f, "{span}"),
            Self::Node(Some(node)) => write!(f, "S{node}"),
            Self::Node(None) => f.write_str("nobody"),
            Self::Text(text) => f.write_str(text),
        }
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Winner(term) => write!(f, "winner of term {term}"),
            Self::Elections => f.write_str("elections"),
            Self::Node(what, node) => {
                let (words, _) = OF_NODE.iter().find(|(_, known)| known == what).expect("the table has all");
                write!(f, "{words} S{node}")
            }
            Self::Entry(index, node) => write!(f, "entry {index} of S{node}"),
            Self::Answer(client) => write!(f, "answer to C{client}"),
            Self::Leaderless => f.write_str("time without a leader"),
            Self::Lines(program) => write!(f, "{LINES}{program}"),
        }
    }
}

impl FromStr for Quantity {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let node = |text: &str| match text.parse() {
            Ok(Name(Endpoint::Node(node))) => Ok(node),
            _ => Err(format!("{text:?} is not a node such as S1")),
        };
        let number = |text: &str| text.parse::<u64>().map_err(|_| format!("{text:?} is not a number"));

        if let Some(term) = text.strip_prefix("winner of term ") {
            return Ok(Self::Winner(number(term)?));
        }
        if let Some((index, of)) = text.strip_prefix("entry ").and_then(|rest| rest.split_once(" of ")) {
            return Ok(Self::Entry(number(index)?, node(of)?));
        }
        if let Some(client) = text.strip_prefix("answer to ") {
            return match client.parse() {
                Ok(Name(Endpoint::Client(client))) => Ok(Self::Answer(client)),
                _ => Err(format!("{client:?} is not a client such as C1")),
            };
        }
        if let Some(program) = text.strip_prefix(LINES) {
            return match program.parse() {
                Ok(Name(program)) => Ok(Self::Lines(program)),
                Err(_) => Err(format!("{program:?} is not a program such as S1 or C1")),
            };
        }
        for (words, what) in OF_NODE {
            if let Some(name) = text.strip_prefix(words).and_then(|rest| rest.strip_prefix(' ')) {
                return Ok(Self::Node(*what, node(name)?));
            }
        }

        match text {
            "elections" => Ok(Self::Elections),
            "time without a leader" => Ok(Self::Leaderless),
            _ => Err(format!("there is no quantity {text:?}; {}", suggest_quantity(text))),
        }
    }
}

/// The quantity that was probably meant, or examples of quantities.
fn suggest_quantity(text: &str) -> String {
    let (words, node) = text.rsplit_once(' ').unwrap_or((text, ""));
    if let Some(near) = nearest(words, OF_NODE.iter().map(|(words, _)| *words)) {
        format!("did you mean \"{near} {node}\"?")
    } else if let Some(near) = nearest(text, ["elections", "time without a leader"]) {
        format!("did you mean {near:?}?")
    } else {
        "examples are \"winner of term 5\", \"commit of S1\" and \"answer to C1\"".into()
    }
}

impl Quantity {
    /// Reads a value of this quantity.
    pub(super) fn parse_value(self, text: &str) -> Result<Value, String> {
        match self {
            Self::Winner(_) | Self::Node(OfNode::Leader, _) => match (text, text.parse()) {
                ("nobody", _) => Ok(Value::Node(None)),
                (_, Ok(Name(Endpoint::Node(node)))) => Ok(Value::Node(Some(node))),
                _ => Err(format!("{text:?} is not a node such as S1, or nobody")),
            },
            Self::Node(OfNode::Role, _) if ROLES.contains(&text) => Ok(Value::Text(text.into())),
            Self::Node(OfNode::Role, _) => Err(describe_unknown("role", text, ROLES)),
            Self::Node(OfNode::Membership, _) if MEMBERSHIPS.contains(&text) => Ok(Value::Text(text.into())),
            Self::Node(OfNode::Membership, _) => Err(describe_unknown("membership", text, MEMBERSHIPS)),
            Self::Answer(_) => Ok(Value::Text(text.into())),
            Self::Leaderless => text.parse().map(Value::Time).map_err(|what| format!("the time {what}")),
            _ => text.parse().map(Value::Number).map_err(|_| format!("{text:?} is not a number")),
        }
    }

    /// The kind of its values, in words. Only quantities of the same kind can be compared.
    pub(super) fn kind(self) -> &'static str {
        match self {
            Self::Winner(_) | Self::Node(OfNode::Leader, _) => NODE,
            Self::Node(OfNode::Role, _) => "a role",
            Self::Node(OfNode::Membership, _) => "a membership",
            Self::Answer(_) => "an answer",
            Self::Leaderless => TIME,
            Self::Elections | Self::Node(..) | Self::Entry(..) | Self::Lines(_) => NUMBER,
        }
    }

    /// The node or client in it.
    pub(super) fn name(self) -> Option<Name> {
        match self {
            Self::Node(_, node) | Self::Entry(_, node) => Some(Name(Endpoint::Node(node))),
            Self::Answer(client) => Some(Name(Endpoint::Client(client))),
            Self::Lines(program) => Some(Name(program)),
            Self::Winner(_) | Self::Elections | Self::Leaderless => None,
        }
    }
}
