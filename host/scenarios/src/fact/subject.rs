//! The two sides of a fact: a quantity of a named node, of the leader or of the node that crashed last; and the value, or
//! the other quantity, with which the fact compares it.

use super::Facts;
use super::quantity::{NODE, NUMBER, OfNode, Quantity, TIME, Value};
use crate::names::{Name, Target};
use raftbox_event::{Endpoint, NodeId};
use std::fmt;
use std::str::FromStr;

/// A quantity. Its node can be one that the run decides, as in a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QuantityRef {
    /// The quantity, of S1 if the run decides which node it is.
    quantity: Quantity,
    /// `leader` or `crashed`.
    decided: Option<Target>,
}

/// The other side of a fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Operand {
    Value(Value),
    /// `leader` or `crashed`, as a node.
    Target(Target),
    Quantity(QuantityRef),
}

/// The node in the text of a quantity, while the run has not decided which one it is.
const ANY: NodeId = 1;

impl From<Quantity> for QuantityRef {
    fn from(quantity: Quantity) -> Self {
        Self { quantity, decided: None }
    }
}

/// Reads `leader`, `follower` or `crashed`.
fn decided(text: &str) -> Option<Target> {
    text.parse().ok().filter(|target: &Target| target.is_follower() || !matches!(target, Target::Node(_)))
}

impl QuantityRef {
    /// The last index of a node's log.
    pub(super) fn log_of(target: Target) -> Self {
        match target {
            Target::Node(node) if !target.is_follower() => Quantity::Node(OfNode::Log, node).into(),
            decided => Self { quantity: Quantity::Node(OfNode::Log, ANY), decided: Some(decided) },
        }
    }

    /// The lines that a program has printed.
    pub(super) fn lines_of(program: &str) -> Result<Self, String> {
        match (program.parse(), decided(program)) {
            (Ok(Name(program)), _) => Ok(Quantity::Lines(program).into()),
            (_, Some(target)) => Ok(Self { quantity: Quantity::Lines(Endpoint::Node(ANY)), decided: Some(target) }),
            _ => Err(format!("{program:?} is not a program such as S1 or C1")),
        }
    }

    /// Returns the quantity. S1 stands in for the nodes `leader` and `crashed`.
    pub(super) fn of_any(self) -> Quantity {
        self.quantity
    }

    /// Returns the name of its node, if the run decides which one that is.
    pub(super) fn decided(self) -> Option<Target> {
        self.decided
    }

    /// The quantity now.
    #[inline]
    pub(super) fn quantity(self, facts: &Facts) -> Quantity {
        match (self.quantity, self.decided.map(|target| facts.target(target))) {
            (Quantity::Node(what, _), Some(node)) => Quantity::Node(what, node),
            (Quantity::Entry(index, _), Some(node)) => Quantity::Entry(index, node),
            (Quantity::Lines(_), Some(node)) => Quantity::Lines(Endpoint::Node(node)),
            (quantity, _) => quantity,
        }
    }

    /// The node or client that it names.
    pub(super) fn names(self) -> Option<Name> {
        self.quantity.names().filter(|_| self.decided.is_none())
    }

    /// The word for its node or client.
    pub(super) fn node(self) -> String {
        let named = self.quantity.names().map(|name| name.to_string());
        self.decided.map(|target| target.to_string()).or(named).unwrap_or_default()
    }

    /// Whether its values have an order.
    pub(super) fn is_ordered(self) -> bool {
        [NUMBER, TIME].contains(&self.quantity.kind())
    }

    /// Reads the other side of a comparison.
    pub(super) fn compared_with(self, text: &str) -> Result<Operand, String> {
        let wrong = match self.quantity.read(text) {
            Ok(value) => return Ok(Operand::Value(value)),
            Err(wrong) => wrong,
        };
        let kind = self.quantity.kind();
        if let Some(target) = decided(text).filter(|_| kind == NODE) {
            return Ok(Operand::Target(target));
        }
        match text.parse::<Self>() {
            Ok(other) if other.quantity.kind() == kind => Ok(Operand::Quantity(other)),
            Ok(other) => Err(format!("{self} is {kind}, and {other} is {}", other.quantity.kind())),
            Err(what) if text.contains(" of ") => Err(what),
            Err(_) => Err(wrong),
        }
    }
}

impl fmt::Display for QuantityRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.quantity.to_string();
        match (self.decided, text.rsplit_once(' ')) {
            // The name of the node is the last word.
            (Some(target), Some((words, _))) => write!(f, "{words} {target}"),
            _ => f.write_str(&text),
        }
    }
}

impl FromStr for QuantityRef {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some((words, last)) = text.rsplit_once(' ')
            && let Some(target) = decided(last)
            && let Ok(quantity) = format!("{words} S{ANY}").parse::<Quantity>()
            && matches!(quantity.names(), Some(Name(Endpoint::Node(_))))
        {
            return Ok(Self { quantity, decided: Some(target) });
        }
        text.parse().map(|quantity: Quantity| quantity.into())
    }
}

impl fmt::Display for Operand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(value) => value.fmt(f),
            Self::Target(target) => target.fmt(f),
            Self::Quantity(subject) => subject.fmt(f),
        }
    }
}
