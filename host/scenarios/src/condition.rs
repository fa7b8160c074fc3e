//! Conditions: statements about a run, in one line that people can read and raftbox can check.
//!
//! A condition has a quantity, a comparison and a value: `winner of term 5 = S5`, `commit of S1 >= 3`. The value can be
//! another quantity: `commit of S3 = commit of S1`. Scenarios wait for conditions (`once` of a step), expect them at
//! some time (the step `expect`), and expect them in the end (`[expect]`).
//!
//! A [`Condition`] is only the statement. [`Quantities`] follows the events of a run and has the current value of each
//! quantity, and [`Condition::ask`] evaluates the statement against it. The [guide](crate::GUIDE) lists all quantities.
//!
//! Some conditions have words instead of a comparison, such as `S1 reaches S2` or `S1 has printed ready`. They have the
//! same three parts. A quantity then only names its node:
//!
//! ```text
//! text                     subject                relation     value
//! commit of S1 >= 3        commit of S1           AtLeast      3
//! S1 reaches S2            log of S1              Reaches      log of S2
//! S1 has printed ready     lines printed by S1    HasPrinted   "ready"
//! ```

mod membership;
mod quantities;
mod quantity;
mod subject;

use crate::mistake::describe_unknown;
use crate::names::{Name, Target};
pub use quantities::Quantities;
pub use quantity::{OfNode, Quantity, Value};
use raftbox_event::as_text;
use raftbox_event::{ClientId, Endpoint, NodeId};
use raftbox_observe::facts::KINDS;
use std::fmt;
use std::str::FromStr;
use subject::{Operand, QuantityRef};

/// A comparison of a quantity with a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relation {
    Equal,
    NotEqual,
    AtMost,
    AtLeast,
    Less,
    Greater,
    /// `S3 has the log of S1`: S3 has the last entry of S1's log, and so all entries before it.
    HasLogOf,
    /// `S1 reaches S2`: The link in this direction works.
    Reaches,
    /// `S1 does not reach S2`: The link in this direction is cut.
    DoesNotReach,
    /// `S2 has voted for S1`: The disk of S2 has this vote for its current term.
    VotedFor,
    /// `S1 has printed ready`: The server has printed a line that contains "ready", at any time so far.
    HasPrinted,
    /// `S1 prints ready`: The server has printed such a line just now.
    Prints,
    /// `S1 does something rare`: The server has just done something that no server has done before in this run.
    DoesRare,
    /// `S1 reports install`: The server has just reported a fact of this kind, through its Raft library or a printed
    /// line.
    Reports,
}

/// The sign of each comparison. Those with two characters come first, since their first character alone is a relation
/// too.
const COMPARISONS: &[(&str, Relation)] = &[
    ("!=", Relation::NotEqual),
    ("<=", Relation::AtMost),
    (">=", Relation::AtLeast),
    ("<", Relation::Less),
    (">", Relation::Greater),
    ("=", Relation::Equal),
];

/// The characters with which a comparison begins.
const SIGNS: [char; 4] = ['=', '!', '<', '>'];

/// The words of the relations between two nodes.
const NODE_RELATIONS: [(&str, Relation); 4] = [
    (" has the log of ", Relation::HasLogOf),
    (" reaches ", Relation::Reaches),
    (" does not reach ", Relation::DoesNotReach),
    (" has voted for ", Relation::VotedFor),
];

/// The words of the relations between a program and a text.
const HAS_PRINTED: &str = " has printed ";
const PRINTS: &str = " prints ";
const DOES_RARE: &str = " does something rare";
const REPORTS: &str = " reports ";

/// A statement about a run, true or false at a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    subject: QuantityRef,
    relation: Relation,
    value: Operand,
}

impl Condition {
    fn new(quantity: Quantity, relation: Relation, value: Value) -> Self {
        Self::from_parts(quantity.into(), relation, Operand::Value(value))
    }

    fn from_parts(subject: QuantityRef, relation: Relation, value: Operand) -> Self {
        Self { subject, relation, value }
    }

    /// A condition that is true in every run.
    pub(crate) fn always() -> Self {
        Self::new(Quantity::Elections, Relation::AtLeast, Value::Number(0))
    }

    /// The condition that this is the answer to the client's last operation.
    pub(crate) fn of_answer(client: ClientId, answer: &str) -> Self {
        Self::new(Quantity::Answer(client), Relation::Equal, Value::Text(answer.into()))
    }

    /// The condition that the node has this membership, such as `voter`, in the last committed configuration.
    pub fn of_membership(node: NodeId, membership: &str) -> Self {
        Self::new(Quantity::Node(OfNode::Membership, node), Relation::Equal, Value::Text(membership.into()))
    }

    /// The condition that a server has just done something rare.
    #[must_use]
    pub fn of_rare_moment(node: NodeId) -> Self {
        Self::new(Quantity::Lines(Endpoint::Node(node)), Relation::DoesRare, Value::Number(0))
    }

    /// Returns the condition that no node is known to have led.
    #[must_use]
    pub fn of_no_election() -> Self {
        Self::new(Quantity::Elections, Relation::Equal, Value::Number(0))
    }

    /// Returns its quantities. S1 stands in for the aliases `leader`, `follower` and `crashed`.
    pub fn quantities(&self) -> impl Iterator<Item = Quantity> {
        let other = match &self.value {
            Operand::Quantity(other) => Some(*other),
            _ => None,
        };
        [Some(self.subject), other].into_iter().flatten().map(QuantityRef::unresolved)
    }

    /// Whether it compares with the role `down`, `paused` or `unknown`. raftbox knows these without a report from the
    /// node.
    #[must_use]
    pub fn is_about_running(&self) -> bool {
        matches!(&self.value, Operand::Value(Value::Text(role)) if ["down", "paused", "unknown"].contains(&role.as_str()))
    }

    /// The current value of the quantity, and whether the condition is true.
    #[must_use]
    #[inline] // A run asks after each event, and this crate is not optimised.
    pub fn ask(&self, quantities: &Quantities) -> (Value, bool) {
        let actual = quantities.value(self.subject.resolve(quantities));
        let other = match &self.value {
            Operand::Value(value) => value,
            Operand::Target(target) => &Value::Node(Some(quantities.target(*target))),
            Operand::Quantity(other) => &quantities.value(other.resolve(quantities)),
        };

        let is_true = match self.relation {
            Relation::Equal => actual == *other,
            Relation::NotEqual => actual != *other,
            Relation::AtMost => actual <= *other,
            Relation::AtLeast => actual >= *other,
            Relation::Less => actual < *other,
            Relation::Greater => actual > *other,
            Relation::HasLogOf | Relation::Reaches | Relation::DoesNotReach | Relation::VotedFor => {
                self.holds_between_nodes(quantities)
            }
            Relation::HasPrinted | Relation::Prints => self.has_printed(quantities),
            Relation::DoesRare => quantities.rare_actor.map(Quantity::Lines) == Some(self.subject.resolve(quantities)),
            Relation::Reports => self.has_reported(quantities),
        };
        (actual, is_true)
    }

    /// Whether the relation between two nodes holds.
    fn holds_between_nodes(&self, quantities: &Quantities) -> bool {
        let node_of = |side: &QuantityRef| match side.resolve(quantities) {
            Quantity::Node(_, node) => node,
            _ => 0,
        };
        let Operand::Quantity(value) = &self.value else { return false };
        let left = node_of(&self.subject);
        let right = node_of(value);
        match self.relation {
            Relation::HasLogOf => quantities.has_log(left, right),
            Relation::VotedFor => quantities.vote(left) == right,
            Relation::DoesNotReach => quantities.is_cut(left, right),
            _ => !quantities.is_cut(left, right),
        }
    }

    /// The text that a program has to print.
    pub(crate) fn printed(&self) -> Option<&str> {
        match &self.value {
            Operand::Value(Value::Text(text)) if matches!(self.relation, Relation::HasPrinted | Relation::Prints) => {
                Some(text)
            }
            _ => None,
        }
    }

    fn has_printed(&self, quantities: &Quantities) -> bool {
        match (self.subject.resolve(quantities), self.printed()) {
            (Quantity::Lines(program), Some(text)) if self.relation == Relation::Prints => {
                quantities.has_just_printed(program, text)
            }
            (Quantity::Lines(program), Some(text)) => quantities.has_printed(program, text),
            _ => false,
        }
    }

    fn has_reported(&self, quantities: &Quantities) -> bool {
        match (self.subject.resolve(quantities), &self.value) {
            (Quantity::Lines(program), Operand::Value(Value::Text(kind))) => quantities.has_reported(program, kind),
            _ => false,
        }
    }

    /// The current values on both sides, for a report of a condition that is not true.
    #[must_use]
    pub fn actual(&self, quantities: &Quantities) -> String {
        let (actual, is_true) = self.ask(quantities);
        if matches!(
            self.relation,
            Relation::Reaches | Relation::DoesNotReach | Relation::VotedFor | Relation::DoesRare | Relation::Reports
        ) {
            return is_true.to_string();
        }
        if self.printed().is_some() {
            return format!("output without this text (lines: {actual})");
        }
        match &self.value {
            Operand::Value(_) => actual.to_string(),
            Operand::Target(target) => format!("{actual}, and {target} = S{}", quantities.target(*target)),
            Operand::Quantity(other) => {
                let subject =
                    if self.relation == Relation::HasLogOf { format!("{} = ", self.subject) } else { String::new() };
                format!("{subject}{actual}, and {other} = {}", quantities.value(other.resolve(quantities)))
            }
        }
    }

    fn names_follower(&self) -> bool {
        let other = match &self.value {
            Operand::Target(target) => Some(*target),
            Operand::Quantity(other) => other.alias(),
            Operand::Value(_) => None,
        };
        self.subject.alias().into_iter().chain(other).any(Target::is_follower)
    }

    /// Checks that the nodes can have this condition. Some need *programs*, ordinary servers: raftbox's own Raft nodes,
    /// its *guests*, print no lines.
    pub(crate) fn check_kind(&self, has_programs: bool) -> Result<(), String> {
        if has_programs {
            return Ok(());
        }
        if self.names_follower() {
            return Err(format!("{self}: only programs have the node \"follower\""));
        }
        if !self.quantities().any(|quantity| matches!(quantity, Quantity::Lines(_))) {
            return Ok(());
        }
        match self.relation {
            Relation::DoesRare | Relation::Reports => Err(format!("{self}: only programs have this fact")),
            _ => Err(format!("{self}: only programs print lines, and these nodes are Raft guests")),
        }
    }

    /// Checks its names against a cluster with this many nodes and clients.
    ///
    /// # Errors
    /// If a node or client does not exist.
    pub fn check(&self, nodes: NodeId, clients: ClientId) -> Result<(), String> {
        let other = match &self.value {
            Operand::Value(Value::Node(Some(node))) => Some(Name(Endpoint::Node(*node))),
            Operand::Quantity(other) => other.name(),
            Operand::Value(_) | Operand::Target(_) => None,
        };
        self.subject.name().into_iter().chain(other).try_for_each(|name| name.check(nodes, clients))
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let between = NODE_RELATIONS.iter().find(|(_, known)| *known == self.relation);
        if let (Some((words, _)), Operand::Quantity(other)) = (between, &self.value) {
            return write!(f, "{}{words}{}", self.subject.node_text(), other.node_text());
        }
        if let Some(text) = self.printed() {
            let verb = if self.relation == Relation::Prints { PRINTS } else { HAS_PRINTED };
            return write!(f, "{}{verb}{text}", self.subject.node_text());
        }
        if self.relation == Relation::DoesRare {
            return write!(f, "{}{DOES_RARE}", self.subject.node_text());
        }
        if self.relation == Relation::Reports {
            return write!(f, "{}{REPORTS}{}", self.subject.node_text(), self.value);
        }
        let (sign, _) = COMPARISONS.iter().find(|(_, known)| *known == self.relation).expect("the table has all");
        write!(f, "{} {sign} {}", self.subject, self.value)
    }
}

impl FromStr for Condition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = |what: String| format!("is {text:?}: {what}");
        if text.trim() == "a leader is known" {
            return Ok(Self::new(Quantity::Elections, Relation::AtLeast, Value::Number(1)));
        }

        // Conditions about a program come first, because a printed text can have any words and signs.
        let prints_now = text.split_once(PRINTS).filter(|(program, _)| QuantityRef::lines_of(program.trim()).is_ok());
        if let Some((program, printed)) = prints_now.or_else(|| text.split_once(HAS_PRINTED)) {
            let subject = QuantityRef::lines_of(program.trim()).map_err(wrong)?;
            let relation = if prints_now.is_some() { Relation::Prints } else { Relation::HasPrinted };
            return Ok(Self::from_parts(subject, relation, Operand::Value(Value::Text(printed.trim().into()))));
        }
        if let Some(program) = text.trim().strip_suffix(DOES_RARE) {
            let subject = QuantityRef::lines_of(program).map_err(wrong)?;
            return Ok(Self::from_parts(subject, Relation::DoesRare, Operand::Value(Value::Number(0))));
        }
        if let Some((program, kind)) = text.trim().split_once(REPORTS)
            && let Ok(subject) = QuantityRef::lines_of(program)
        {
            if !KINDS.contains(&kind) {
                return Err(wrong(describe_unknown("kind of fact", kind, &KINDS)));
            }
            return Ok(Self::from_parts(subject, Relation::Reports, Operand::Value(Value::Text(kind.into()))));
        }

        // A relation between two nodes has no sign.
        if !text.contains(SIGNS)
            && let Some((left, relation, right)) = split_at_node_relation(text)
        {
            let log_of = |node: &str| match node.trim().parse() {
                Ok(target) => Ok(QuantityRef::log_of(target)),
                Err(_) => Err(wrong(format!("{node:?} is not a node such as S1"))),
            };
            return Ok(Self::from_parts(log_of(left)?, relation, Operand::Quantity(log_of(right)?)));
        }

        let (subject, relation, value) = split_at_comparison(text).ok_or_else(|| {
            format!("is {text:?}; expected a quantity, a comparison and a value, for example \"commit of S1 >= 3\"")
        })?;
        let subject: QuantityRef = subject.parse().map_err(wrong)?;
        if !subject.is_ordered() && !matches!(relation, Relation::Equal | Relation::NotEqual) {
            return Err(wrong(format!("{subject} has no order; use = or !=")));
        }
        let value = subject.parse_operand(value).map_err(wrong)?;
        Ok(Self::from_parts(subject, relation, value))
    }
}

/// Splits `S1 reaches S2` into the left node, the relation and the right node.
fn split_at_node_relation(text: &str) -> Option<(&str, Relation, &str)> {
    NODE_RELATIONS.iter().find_map(|(words, relation)| {
        let (left, right) = text.split_once(words)?;
        Some((left, *relation, right))
    })
}

/// Splits `commit of S1 >= 3` into the quantity, the comparison and the value.
fn split_at_comparison(text: &str) -> Option<(&str, Relation, &str)> {
    let (quantity, rest) = text.split_at(text.find(SIGNS)?);
    COMPARISONS.iter().find_map(|(sign, relation)| Some((quantity.trim(), *relation, rest.strip_prefix(sign)?.trim())))
}

as_text!(Condition, "a fact, for example \"commit of S1 >= 3\"");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_what_was_read() {
        let written = [
            "winner of term 5 = S5",
            "winner of term 2 = nobody",
            "elections >= 3",
            "entry 3 of S2 = 2",
            "commit of S1 < 4",
            "role of S1 != leader",
            "leader of S3 = nobody",
            "votes refused to S1 > 0",
            "appends refused by S2 = 6",
            "answer to C1 = by S5;",
            "time without a leader <= 1500ms",
            "membership of S3 = none",
            "commit of S3 = commit of S1",
            "log of S3 >= log of leader",
            "role of crashed = follower",
            "entry 3 of leader = entry 3 of S1",
            "winner of term 3 != crashed",
            "leader of S1 = leader of S2",
            "S3 has the log of S1",
            "crashed has the log of leader",
            "S1 reaches S2",
            "leader does not reach S2",
            "S2 has voted for S1",
            "lines printed by C1 >= 2",
            "S2 has printed term=3, I lead",
            "crashed has printed ready",
            "S1 prints it has printed it",
            "S1 does something rare",
            "follower reports install",
            "commit of follower = commit of leader",
        ];
        for text in written {
            assert_eq!(text.parse::<Condition>().unwrap().to_string(), text);
        }
        assert_eq!("commit of S1=3".parse::<Condition>().unwrap().to_string(), "commit of S1 = 3");
    }

    #[test]
    fn every_quantity_is_in_the_guide() {
        let others = [
            "winner of term 5",
            "elections",
            "entry 3 of S1",
            "answer to C1",
            "time without a leader",
            "lines printed by S1",
        ];
        let of_node = quantity::OF_NODE.iter().map(|(words, _)| format!("{words} S1"));
        for quantity in of_node.chain(others.map(str::to_owned)) {
            assert!(crate::GUIDE.contains(&format!("`{quantity}`")), "{quantity}");
        }
        let words = quantity::ROLES.iter().chain(quantity::MEMBERSHIPS);
        words.for_each(|word| assert!(crate::GUIDE.contains(&format!("`{word}`")), "{word}"));
    }

    #[test]
    fn what_is_no_condition_is_refused() {
        let wrong = |text: &str| text.parse::<Condition>().unwrap_err();
        assert!(wrong("commit of S1").contains("expected a quantity, a comparison and a value"));
        assert!(wrong("height of S1 = 3").contains("there is no quantity \"height of S1\""));
        assert!(wrong("commit of C1 = 3").contains("\"C1\" is not a node such as S1"));
        assert!(wrong("commit of S1 = three").contains("\"three\" is not a number"));
        assert!(wrong("role of S1 = king").contains("available: leader, follower"));
        assert!(wrong("membership of S1 = leader").contains("available: voter, learner, none"));
        assert!(wrong("membership of S1 > none").contains("use = or !="));
        assert!(wrong("winner of term 2 >= S1").contains("use = or !="));
        assert!(wrong("commit of S1 = comit of S2").contains("did you mean \"commit of S2\"?"));
        assert!(wrong("commit of S1 = commit of C2").contains("\"C2\" is not a node such as S1"));
        assert!(wrong("commit of S1 = role of S2").contains("commit of S1 is a number, and role of S2 is a role"));
        assert!(wrong("role of S1 < role of S2").contains("use = or !="));
        assert!(wrong("S3 has the log of C1").contains("\"C1\" is not a node such as S1"));
        assert!(wrong("commit of S1 ! 3").contains("expected a quantity"));
        assert!(wrong("S1 reports instal").contains("did you mean install?"));
        assert!(wrong("time without a leader = long").contains("a time with its unit"));
        assert!(wrong("server has printed ready").contains("\"server\" is not a program such as S1 or C1"));
        assert!(wrong("lines printed by x > 3").contains("\"x\" is not a program such as S1 or C1"));
    }

    #[test]
    fn it_is_about_whom_there_is() {
        let check = |text: &str| text.parse::<Condition>().unwrap().check(3, 1);
        // The cluster has three nodes and one client.
        assert_eq!(check("winner of term 2 = S3"), Ok(()));
        assert!(check("winner of term 2 = S4").unwrap_err().contains("there is no S4"));
        assert!(check("commit of S3 = commit of S4").unwrap_err().contains("there is no S4"));
        assert!(check("S3 has the log of S4").unwrap_err().contains("there is no S4"));
        assert_eq!(check("commit of leader = commit of crashed"), Ok(()));
        assert!(check("answer to C2 = x").unwrap_err().contains("there is no C2"));
    }
}
