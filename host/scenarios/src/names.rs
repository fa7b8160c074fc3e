//! The objects that steps and conditions name in a file: nodes and clients, messages, syncs, and jumps of a clock.
//!
//! Each object has one text form, which reads back as the same object.

use raftbox_event::as_text;
pub use raftbox_event::crash_point::CrashPoint;
use raftbox_event::units::Span;
use raftbox_event::{ClientId, Endpoint, MessageName, NodeId};
use std::fmt;
use std::str::FromStr;

/// The number that stands for the role `leader` in a step for real servers. No node has it.
pub(crate) const LEADER: NodeId = NodeId::MAX;
/// The same for the role `follower`. `step/roles.rs` explains both.
pub(crate) const FOLLOWER: NodeId = NodeId::MAX - 1;

/// The name of a node or client in a file: `S1`, `C1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name(pub Endpoint);

impl Name {
    /// Checks that a cluster with this many nodes and clients has it.
    pub(crate) fn check(self, nodes: NodeId, clients: ClientId) -> Result<(), String> {
        let (exists, last) = match self.0 {
            Endpoint::Node(node) => ((1..=nodes).contains(&node), Endpoint::Node(nodes)),
            Endpoint::Client(client) => ((1..=clients).contains(&client), Endpoint::Client(clients)),
        };
        if exists { Ok(()) } else { Err(format!("there is no {self}; the last is {last}")) }
    }
}

impl FromStr for Name {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Endpoint::parse(text)
            .map(Self)
            .ok_or_else(|| format!("is {text:?}; expected a node such as \"S1\" or a client such as \"C1\""))
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The node of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// This one.
    Node(NodeId),
    /// The node that last answered a client with success, or S1 if none did.
    Leader,
    /// The node that crashed last, or S1 if none did.
    Crashed,
}

impl Target {
    /// Whether it is `follower`: the next voter after the leader. Only clusters of real servers have this target.
    #[must_use]
    pub fn is_follower(self) -> bool {
        self == Self::Node(FOLLOWER)
    }
}

impl FromStr for Target {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match (text, text.parse()) {
            ("leader", _) => Ok(Self::Leader),
            ("crashed", _) => Ok(Self::Crashed),
            ("follower", _) => Ok(Self::Node(FOLLOWER)),
            (_, Ok(Name(Endpoint::Node(node)))) => Ok(Self::Node(node)),
            _ => Err(format!("is {text:?}; expected a node such as \"S1\", \"leader\", \"follower\" or \"crashed\"")),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(FOLLOWER) => f.write_str("follower"),
            Self::Node(node) => write!(f, "S{node}"),
            Self::Leader => f.write_str("leader"),
            Self::Crashed => f.write_str("crashed"),
        }
    }
}

/// A jump of a clock, forward or back, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Jump(pub i64);

impl FromStr for Jump {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (sign, magnitude) = match text.strip_prefix('-') {
            Some(magnitude) => (-1, magnitude),
            None => (1, text),
        };

        let Span(micros) = Span::parse(magnitude).map_err(|error| error.describe(text))?;
        Ok(Self(sign * i64::try_from(micros).expect("a span is at most a day")))
    }
}

impl fmt::Display for Jump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.0 < 0 { "-" } else { "" }, Span(self.0.unsigned_abs()))
    }
}

as_text!(Name, "a node such as \"S1\" or a client such as \"C1\"");
as_text!(Target, "a node such as \"S1\", \"leader\", \"follower\" or \"crashed\"");
as_text!(Jump, "a time with its unit, for example \"150ms\" or \"-1s\"");

/// The name of a message in a file: `S1->S2#7` is message 7 from S1 to S2. The messages of each link count from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message(pub MessageName);

impl FromStr for Message {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (link, n) = text.split_once('#')?;
            // Event lines have an arrow, which is hard to type.
            let (from, to) = link.split_once("->").or_else(|| link.split_once('→'))?;
            let (Name(from), Name(to)) = (from.trim().parse().ok()?, to.trim().parse().ok()?);
            Some(Self(MessageName { from, to, n: parse_digits(n)? }))
        };
        parse().ok_or_else(|| format!("is {text:?}; expected a message such as \"S1->S2#7\""))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let MessageName { from, to, n } = self.0;
        write!(f, "{from}->{to}#{n}")
    }
}

/// The name of a sync in a file: `S1.2#7` is sync 7 in boot 2 of S1. Syncs count from 0, and boots from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sync {
    /// The node.
    pub node: NodeId,
    /// The boot of the node, from 1.
    pub boot: u32,
    /// The number of the sync in that boot, from 0.
    pub n: u64,
}

impl FromStr for Sync {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (node_and_boot, n) = text.split_once('#')?;
            let (node, boot) = node_and_boot.split_once('.')?;
            let Name(Endpoint::Node(node)) = node.parse().ok()? else { return None };
            let boot = parse_digits(boot)?.try_into().ok().filter(|boot| *boot > 0)?;
            Some(Self { node, boot, n: parse_digits(n)? })
        };
        parse().ok_or_else(|| format!("is {text:?}; expected a sync such as \"S1.2#7\": node, boot, number"))
    }
}

impl fmt::Display for Sync {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, boot, n } = self;
        write!(f, "S{node}.{boot}#{n}")
    }
}

/// A number written in digits alone.
fn parse_digits(text: &str) -> Option<u64> {
    let is_all_digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_all_digits)
}

/// The unsynced writes that survive until a node restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Survive {
    /// Nothing.
    None,
    /// All.
    All,
    /// All writes, but the last one is torn: only the first half of its sectors survives.
    Torn,
    /// Only the last write: disks may reorder writes.
    Last,
}

impl FromStr for Survive {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "none" => Ok(Self::None),
            "all" => Ok(Self::All),
            "torn" => Ok(Self::Torn),
            "last" => Ok(Self::Last),
            _ => Err(format!("is {text:?}; expected \"none\", \"all\", \"torn\" or \"last\"")),
        }
    }
}

impl fmt::Display for Survive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "none",
            Self::All => "all",
            Self::Torn => "torn",
            Self::Last => "last",
        })
    }
}

as_text!(Message, "a message such as \"S1->S2#7\"");
as_text!(Sync, "a sync such as \"S1.2#7\": node, boot, number");
as_text!(Survive, "\"none\", \"all\", \"torn\" or \"last\"");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_what_was_read() {
        assert_eq!("S1->S2#7".parse::<Message>().unwrap().to_string(), "S1->S2#7");
        assert_eq!("C1→S2#0".parse::<Message>().unwrap().to_string(), "C1->S2#0");
        assert_eq!("S3.2#14".parse::<Sync>().unwrap().to_string(), "S3.2#14");
        for text in ["none", "all", "torn", "last"] {
            assert_eq!(text.parse::<Survive>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn what_is_no_name_is_refused() {
        for text in ["", "S1", "S1->S2", "S1->#1", "S0->S2#1", "S1->S2#+1", "S1->S2#", "S1-S2#1"] {
            let wrong = text.parse::<Message>().unwrap_err();
            assert_eq!(wrong, format!("is {text:?}; expected a message such as \"S1->S2#7\""));
        }
        for text in ["", "S1#1", "C1.1#1", "S1.0#1", "S1.1#", "S1.1#-1"] {
            assert!(text.parse::<Sync>().is_err(), "{text}");
        }
    }
}
