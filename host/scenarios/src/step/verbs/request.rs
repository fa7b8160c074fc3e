//! Converts the steps in which a client sends a request between their keys in a file ([`Table`]) and an [`Act`].
//!
//! ```text
//! { do = "request", client = "C1", ask = "put", key = "x", value = "3" }
//! ```
//!
//! The verbs `members`, `compact` and `transfer` are requests too, but concern no key of the store.

use super::{Table, check_keys};
use crate::mistake::describe_unknown;
use crate::names::{Name, Target};
use crate::step::act::{Act, Ask, Question, READ_MODES};
use raftbox_abi::note::ReadMode;
use raftbox_event::{ClientId, Endpoint, NodeId};

/// Every `ask`, with its required and its optional keys.
pub(super) const ASKS: &[(&str, &[&str], &[&str])] = &[
    ("get", &[], &["mode"]),
    ("put", &["value"], &[]),
    ("delete", &[], &[]),
    ("compare-and-set", &["value"], &["expect"]),
    ("append", &["value"], &[]),
    ("increment", &[], &["amount"]),
];

impl Table {
    /// The read mode; through the log by default.
    fn read_mode(&self) -> Result<ReadMode, String> {
        let Some(word) = &self.mode else { return Ok(ReadMode::Log) };
        let found = READ_MODES.into_iter().find(|mode| mode.word() == word);
        found.ok_or_else(|| describe_unknown("read mode", word, &READ_MODES.map(ReadMode::word)))
    }

    /// The request for a key.
    fn key_request(&self) -> Result<Ask, String> {
        let ask = self.ask.as_deref().unwrap_or_default();
        let Some((_, required, optional)) = ASKS.iter().find(|(known, ..)| *known == ask) else {
            let known: Vec<_> = ASKS.iter().map(|(known, ..)| *known).collect();
            return Err(describe_unknown("request", ask, &known));
        };
        let given: Vec<_> =
            self.given_keys().into_iter().filter(|key| ["value", "expect", "amount", "mode"].contains(key)).collect();
        check_keys(&format!("the request {ask:?}"), &given, required, optional)?;

        let value = self.value.clone().unwrap_or_default();
        let what = match ask {
            "get" => Question::Get(self.read_mode()?),
            "put" => Question::Put(value),
            "delete" => Question::Delete,
            "compare-and-set" => Question::CompareAndSet(self.expect.clone(), value),
            "append" => Question::Append(value),
            _ => Question::Increment(self.amount.unwrap_or(1)),
        };
        Ok(Ask { key: self.key.clone().unwrap_or_default(), what, answer: self.answer.clone() })
    }

    /// A client reads or changes a key.
    pub(super) fn request(&self) -> Result<Act, String> {
        match self.client {
            Some(Name(Endpoint::Client(client))) => Ok(Act::Request(client, self.key_request()?, self.node)),
            _ => Err("expected a client, for example client = \"C1\"".into()),
        }
    }

    /// A client asks for a change of members.
    pub(super) fn members(&self) -> Result<Act, String> {
        let node = |Name(endpoint): &Name| match endpoint {
            Endpoint::Node(id) => Ok(*id),
            Endpoint::Client(_) => Err(format!("{endpoint} is not a node")),
        };
        let nodes = |names: &Option<Vec<Name>>| names.iter().flatten().map(node).collect::<Result<Vec<NodeId>, _>>();
        let voters = nodes(&self.voters)?;
        let learners = nodes(&self.learners)?;
        let gone = nodes(&self.gone)?;
        if voters.is_empty() && learners.is_empty() && gone.is_empty() {
            return Err("the step \"members\" needs \"voters\", \"learners\" or \"gone\"".into());
        }
        self.cluster_request(Question::Members { voters, learners, gone }, self.node)
    }

    /// A client asks a node for a snapshot.
    pub(super) fn compact(&self) -> Result<Act, String> {
        self.cluster_request(Question::Compact, self.node)
    }

    /// A client asks that another node leads.
    pub(super) fn transfer(&self) -> Result<Act, String> {
        match self.node {
            Some(Target::Node(to)) => self.cluster_request(Question::Transfer(to), None),
            _ => Err("expected a node, for example node = \"S3\"".into()),
        }
    }

    /// A request without a key. C1 sends it by default.
    fn cluster_request(&self, what: Question, to: Option<Target>) -> Result<Act, String> {
        let client: ClientId = match self.client {
            None => 1,
            Some(Name(Endpoint::Client(client))) => client,
            Some(Name(Endpoint::Node(_))) => return Err("expected a client, for example client = \"C1\"".into()),
        };
        Ok(Act::Request(client, Ask { answer: self.answer.clone(), ..Ask::new("", what) }, to))
    }

    /// Sets the keys of a request.
    pub(super) fn set_request(&mut self, Ask { key, what, answer }: Ask) {
        let names = |nodes: Vec<NodeId>| {
            if nodes.is_empty() { None } else { Some(nodes.into_iter().map(|id| Name(Endpoint::Node(id))).collect()) }
        };
        self.answer = answer;
        let (ask, value) = match what {
            Question::Members { voters, learners, gone } => {
                self.voters = names(voters);
                self.learners = names(learners);
                self.gone = names(gone);
                return;
            }
            Question::Transfer(to) => {
                self.node = Some(Target::Node(to));
                return;
            }
            Question::Compact => return,
            Question::Get(mode) => {
                self.mode = if mode == ReadMode::Log { None } else { Some(mode.word().into()) };
                ("get", None)
            }
            Question::Put(value) => ("put", Some(value)),
            Question::Delete => ("delete", None),
            Question::CompareAndSet(expect, value) => {
                self.expect = expect;
                ("compare-and-set", Some(value))
            }
            Question::Append(value) => ("append", Some(value)),
            Question::Increment(amount) => {
                self.amount = Some(amount);
                ("increment", None)
            }
        };
        self.ask = Some(ask.into());
        self.key = Some(key);
        self.value = value;
    }
}
