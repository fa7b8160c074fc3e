//! Converts large steps between their keys in a file ([`Table`]) and [`Large`].
//!
//! A *large step* stands for a whole exchange of the protocol, such as an election. Only the nodes in `among` exchange
//! messages, for at most `rounds` rounds. With `rest = "hold"`, the next messages wait for the next step:
//!
//! ```text
//! { do = "ask", node = "S1", what = "read", among = ["S2"], rounds = 1, rest = "hold" }
//! ```
//!
//! The setters leave out each key that has its default.

use super::{Table, check_keys};
use crate::mistake::describe_unknown;
use crate::names::{Name, Survive, Target};
use crate::step::act::Act;
use crate::step::large::{Kept, Large, OldMessage, Request, Talk};
use crate::step::roles::LinkEnd;
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX};
use raftbox_observe::members::NodeSet;

/// The keys that only some requests take: a change of members, and a transfer.
const MEMBER_KEYS: [&str; 3] = ["voters", "learners", "gone"];
const SUCCESSOR_KEY: &str = "other";

/// The value of `rest` that keeps the remaining messages.
const HOLD: &str = "hold";

/// Reads a list of nodes. A missing key is the empty set.
fn parse_nodes(key: &str, names: Option<&Vec<Name>>) -> Result<NodeSet, String> {
    if names.is_some_and(Vec::is_empty) {
        return Err(format!("{key} is empty; expected nodes, for example [\"S1\", \"S2\"]"));
    }
    let node = |Name(name): &Name| match *name {
        Endpoint::Node(node @ ..=SERVERS_MAX) => Ok(node),
        _ => Err(format!("{key} has {name}; expected nodes from S1 to S{SERVERS_MAX}")),
    };
    names.into_iter().flatten().map(node).collect()
}

/// Returns the value of a key for a set of nodes. The empty set has no key.
fn to_names(nodes: NodeSet) -> Option<Vec<Name>> {
    if nodes.is_empty() { None } else { Some(nodes.iter().map(|node| Name(Endpoint::Node(node))).collect()) }
}

/// Reads a list with exactly one node.
fn parse_one_node(key: &str, names: Option<&Vec<Name>>) -> Result<NodeId, String> {
    let nodes = parse_nodes(key, names)?;
    nodes.iter().next().filter(|_| nodes.len() == 1).ok_or_else(|| format!("expected one node in {key}"))
}

impl Table {
    fn talk(&self) -> Result<Talk, String> {
        let holds = match (self.rest.as_deref(), self.rounds) {
            (Some(_), None) => return Err("\"rest\" needs \"rounds\": otherwise no message is left".into()),
            (None | Some("lose"), _) => false,
            (Some(HOLD), _) => true,
            (Some(other), _) => return Err(describe_unknown("value of rest", other, &["lose", HOLD])),
        };
        Ok(Talk { among: parse_nodes("among", self.among.as_ref())?, rounds: self.rounds, holds })
    }

    /// Reads the request of the verb `ask`.
    fn large_request(&self) -> Result<Request, String> {
        let what = self.what.as_deref().unwrap_or("write");
        let owner = format!("the request {what:?}");
        let mut given = self.given_keys();
        given.retain(|key| MEMBER_KEYS.contains(key) || *key == SUCCESSOR_KEY);

        match what {
            "transfer" => {
                let Some(Target::Node(successor)) = self.other else {
                    return Err("the request \"transfer\" needs a node, for example other = \"S3\"".into());
                };
                check_keys(&owner, &given, &[SUCCESSOR_KEY], &[])?;
                Ok(Request::Transfer(successor))
            }
            "members" => {
                if given.is_empty() {
                    return Err("the request \"members\" needs \"voters\", \"learners\" or \"gone\"".into());
                }
                check_keys(&owner, &given, &[], &MEMBER_KEYS)?;
                self.member_change()
            }
            _ => {
                let Some(request) = Request::PLAIN.into_iter().find(|request| request.word() == what) else {
                    let known = [&Request::PLAIN.map(Request::word)[..], &["transfer", "members"]].concat();
                    return Err(describe_unknown("request", what, &known));
                };
                check_keys(&owner, &given, &[], &[])?;
                Ok(request)
            }
        }
    }

    fn member_change(&self) -> Result<Request, String> {
        let voters = parse_nodes("voters", self.voters.as_ref())?;
        let learners = parse_nodes("learners", self.learners.as_ref())?;
        let gone = parse_nodes("gone", self.gone.as_ref())?;

        let in_two_sets = (voters & learners) | (voters & gone) | (learners & gone);
        match in_two_sets.iter().next() {
            Some(node) => Err(format!("S{node} is named twice")),
            None => Ok(Request::Members([voters, learners, gone])),
        }
    }

    /// Reads which unsynced writes survive a `reboot`. For example, `keep = [1, 3]` gives the bits `0b101`.
    fn kept(&self) -> Result<Kept, String> {
        let Some(numbers) = &self.keep else { return Ok(Kept::Named(self.survive.unwrap_or(Survive::None))) };
        if self.survive.is_some() {
            return Err("the step \"reboot\" takes \"survive\" or \"keep\", but not both".into());
        }

        let mut bits = 0_u32;
        for number in numbers {
            if !(1..=u32::BITS).contains(number) {
                return Err("expected the numbers of writes in keep, from 1 to 32".into());
            }
            bits |= 1 << (number - 1);
        }
        Ok(if bits == 0 { Kept::Named(Survive::None) } else { Kept::Listed(bits) })
    }

    fn old_message(&self) -> Result<OldMessage, String> {
        let from = parse_one_node("from", self.from.as_deref().map(LinkEnd::names).as_ref())?;
        let to = parse_one_node("to", self.to.as_deref().map(LinkEnd::names).as_ref())?;
        match (self.step, self.nth.unwrap_or(1)) {
            (Some(step @ 1..), nth @ 1..) => Ok(OldMessage { from, to, step, nth }),
            _ => Err("\"step\" and \"nth\" count from 1".into()),
        }
    }

    /// Reads a large step.
    pub(super) fn large(&self) -> Result<Act, String> {
        Ok(Act::Large(match self.r#do.as_str() {
            "lead" => Large::Lead(self.node(), self.talk()?),
            "talk" => Large::Talk(self.node, self.talk()?),
            "ask" => Large::Ask(self.node(), self.large_request()?, self.talk()?),
            "reboot" => Large::Reboot(self.node(), self.kept()?),
            "replace" => Large::Replace(self.node()),
            "redeliver" => Large::Redeliver(self.old_message()?, self.talk()?),
            _ => Large::Calm(self.talk()?.among),
        }))
    }

    /// Sets the keys of a large step.
    pub(super) fn set_large(&mut self, mut large: Large) {
        self.node = large.target();
        if let Some(talk) = large.talk() {
            self.among = to_names(talk.among);
            self.rounds = talk.rounds;
            self.rest = if talk.holds { Some(HOLD.into()) } else { None };
        }
        match large {
            Large::Ask(_, request, _) => {
                self.what = if request == Request::Write { None } else { Some(request.word().into()) };
                match request {
                    Request::Transfer(to) => self.other = Some(Target::Node(to)),
                    Request::Members(changed) => [self.voters, self.learners, self.gone] = changed.map(to_names),
                    _ => {}
                }
            }
            Large::Reboot(_, Kept::Named(survive)) => {
                self.survive = Some(survive).filter(|survive| *survive != Survive::None);
            }
            Large::Reboot(_, Kept::Listed(bits)) => self.keep = Some(Kept::numbers(bits).collect()),
            Large::Redeliver(OldMessage { from, to, step, nth }, _) => {
                self.node = None;
                self.from = to_names(NodeSet::only(from)).map(LinkEnd::list);
                self.to = to_names(NodeSet::only(to)).map(LinkEnd::list);
                self.step = Some(step);
                self.nth = Some(nth).filter(|nth| *nth > 1);
            }
            Large::Calm(among) => self.among = to_names(among),
            Large::Lead(..) | Large::Talk(..) | Large::Replace(_) => {}
        }
    }
}
