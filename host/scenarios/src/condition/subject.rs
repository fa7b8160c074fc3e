//! The two sides of a condition such as `commit of S3 = commit of leader`: a quantity, and its operand.
//!
//! Either side can name its node by an *alias*: `leader`, `follower` or `crashed`. Only a run shows which node that
//! is, so a [`QuantityRef`] is resolved each time its condition is evaluated.

use super::Quantities;
use super::quantity::{NODE, NUMBER, OfNode, Quantity, TIME, Value};
use crate::names::{Name, Target};
use raftbox_event::{Endpoint, NodeId};
use std::fmt;
use std::str::FromStr;

/// A quantity whose node can be an alias.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QuantityRef {
    /// The quantity. With an alias, its node is [`PLACEHOLDER_NODE`].
    quantity: Quantity,
    alias: Option<Target>,
}

/// The other side of a condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Operand {
    Value(Value),
    /// An alias, as in `winner of term 3 = leader`.
    Target(Target),
    Quantity(QuantityRef),
}

/// The node that stands in for an alias. Each cluster has it.
const PLACEHOLDER_NODE: NodeId = 1;

impl From<Quantity> for QuantityRef {
    fn from(quantity: Quantity) -> Self {
        Self { quantity, alias: None }
    }
}

/// Reads `leader`, `follower` or `crashed`.
fn parse_alias(text: &str) -> Option<Target> {
    text.parse().ok().filter(|target: &Target| target.is_follower() || !matches!(target, Target::Node(_)))
}

impl QuantityRef {
    /// The last index of a node's log.
    pub(super) fn log_of(target: Target) -> Self {
        match target {
            Target::Node(node) if !target.is_follower() => Quantity::Node(OfNode::Log, node).into(),
            alias => Self { quantity: Quantity::Node(OfNode::Log, PLACEHOLDER_NODE), alias: Some(alias) },
        }
    }

    /// The lines that a program has printed.
    pub(super) fn lines_of(program: &str) -> Result<Self, String> {
        match (program.parse(), parse_alias(program)) {
            (Ok(Name(program)), _) => Ok(Quantity::Lines(program).into()),
            (_, Some(target)) => {
                Ok(Self { quantity: Quantity::Lines(Endpoint::Node(PLACEHOLDER_NODE)), alias: Some(target) })
            }
            _ => Err(format!("{program:?} is not a program such as S1 or C1")),
        }
    }

    /// Returns the quantity. S1 stands in for an alias.
    pub(super) fn unresolved(self) -> Quantity {
        self.quantity
    }

    /// Returns the alias of its node, if it has one.
    pub(super) fn alias(self) -> Option<Target> {
        self.alias
    }

    /// Returns the quantity, with the node that its alias means now.
    #[inline]
    pub(super) fn resolve(self, quantities: &Quantities) -> Quantity {
        match (self.quantity, self.alias.map(|target| quantities.target(target))) {
            (Quantity::Node(what, _), Some(node)) => Quantity::Node(what, node),
            (Quantity::Entry(index, _), Some(node)) => Quantity::Entry(index, node),
            (Quantity::Lines(_), Some(node)) => Quantity::Lines(Endpoint::Node(node)),
            (quantity, _) => quantity,
        }
    }

    /// The node or client that it names.
    pub(super) fn name(self) -> Option<Name> {
        self.quantity.name().filter(|_| self.alias.is_none())
    }

    /// The word for its node or client.
    pub(super) fn node_text(self) -> String {
        let named = self.quantity.name().map(|name| name.to_string());
        self.alias.map(|target| target.to_string()).or(named).unwrap_or_default()
    }

    /// Whether its values have an order.
    pub(super) fn is_ordered(self) -> bool {
        [NUMBER, TIME].contains(&self.quantity.kind())
    }

    /// Reads the other side of a comparison.
    pub(super) fn parse_operand(self, text: &str) -> Result<Operand, String> {
        let value_error = match self.quantity.parse_value(text) {
            Ok(value) => return Ok(Operand::Value(value)),
            Err(value_error) => value_error,
        };

        // It is no plain value, so try an alias, and then another quantity.
        let kind = self.quantity.kind();
        if let Some(target) = parse_alias(text).filter(|_| kind == NODE) {
            return Ok(Operand::Target(target));
        }
        match text.parse::<Self>() {
            Ok(other) if other.quantity.kind() == kind => Ok(Operand::Quantity(other)),
            Ok(other) => Err(format!("{self} is {kind}, and {other} is {}", other.quantity.kind())),
            // The user probably meant a quantity.
            Err(quantity_error) if text.contains(" of ") => Err(quantity_error),
            Err(_) => Err(value_error),
        }
    }
}

impl fmt::Display for QuantityRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.quantity.to_string();
        match (self.alias, text.rsplit_once(' ')) {
            // The name of the node is the last word.
            (Some(target), Some((words, _))) => write!(f, "{words} {target}"),
            _ => f.write_str(&text),
        }
    }
}

impl FromStr for QuantityRef {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // Parse `commit of leader` as `commit of S1`, and keep the alias beside it.
        if let Some((words, last)) = text.rsplit_once(' ')
            && let Some(target) = parse_alias(last)
            && let Ok(quantity) = format!("{words} S{PLACEHOLDER_NODE}").parse::<Quantity>()
            && matches!(quantity.name(), Some(Name(Endpoint::Node(_))))
        {
            return Ok(Self { quantity, alias: Some(target) });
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
