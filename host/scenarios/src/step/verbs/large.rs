//! The keys of large steps.

use super::{Table, misfit};
use crate::mistake::describe_unknown;
use crate::names::{Name, Survive, Target};
use crate::step::act::Act;
use crate::step::large::{Kept, Large, OldMessage, Request, Talk};
use crate::step::roles::LinkEnd;
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX};
use raftbox_observe::members::NodeSet;

/// The keys that only some requests take.
const OF_REQUESTS: [&str; 4] = ["voters", "learners", "gone", "other"];

const HOLD: &str = "hold";

/// Reads a list of nodes. A missing key is the empty set.
fn nodes(key: &str, names: Option<&Vec<Name>>) -> Result<NodeSet, String> {
    if names.is_some_and(Vec::is_empty) {
        return Err(format!("{key} is empty; expected nodes, for example [\"S1\", \"S2\"]"));
    }
    let node = |Name(name): &Name| match *name {
        Endpoint::Node(node @ ..=SERVERS_MAX) => Ok(node),
        _ => Err(format!("{key} has {name}; expected nodes from S1 to S{SERVERS_MAX}")),
    };
    names.into_iter().flatten().map(node).collect()
}

fn names(nodes: NodeSet) -> Option<Vec<Name>> {
    (!nodes.is_empty()).then(|| nodes.iter().map(|node| Name(Endpoint::Node(node))).collect())
}

/// Reads a list with exactly one node.
fn single(key: &str, names: Option<&Vec<Name>>) -> Result<NodeId, String> {
    let nodes = nodes(key, names)?;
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
        Ok(Talk { among: nodes("among", self.among.as_ref())?, rounds: self.rounds, holds })
    }

    fn large_request(&self) -> Result<Request, String> {
        let what = self.what.as_deref().unwrap_or("write");
        let given = Vec::from_iter(self.given().into_iter().filter(|key| OF_REQUESTS.contains(key)));
        let fits = |must, may| misfit(&format!("the request {what:?}"), &given, must, may);
        match (what, self.other) {
            ("transfer", Some(Target::Node(to))) => fits(&["other"], &[]).map(|()| Request::Transfer(to)),
            ("transfer", _) => Err("the request \"transfer\" needs a node, for example other = \"S3\"".into()),
            ("members", _) if given.is_empty() => {
                Err("the request \"members\" needs \"voters\", \"learners\" or \"gone\"".into())
            }
            ("members", _) => {
                fits(&[], &OF_REQUESTS[..3])?;
                let [voters, learners, gone] = [&self.voters, &self.learners, &self.gone].map(Option::as_ref);
                let [voters, learners, gone] =
                    [nodes("voters", voters)?, nodes("learners", learners)?, nodes("gone", gone)?];
                match (voters & learners | (voters | learners) & gone).iter().next() {
                    Some(node) => Err(format!("S{node} is named twice")),
                    None => Ok(Request::Members([voters, learners, gone])),
                }
            }
            _ => {
                let known = [&Request::PLAIN.map(Request::word)[..], &["transfer", "members"]].concat();
                let request = Request::PLAIN.into_iter().find(|request| request.word() == what);
                request
                    .ok_or_else(|| describe_unknown("request", what, &known))
                    .and_then(|it| fits(&[], &[]).map(|()| it))
            }
        }
    }

    fn kept(&self) -> Result<Kept, String> {
        let Some(numbers) = &self.keep else { return Ok(Kept::Named(self.survive.unwrap_or(Survive::None))) };
        if self.survive.is_some() {
            return Err("the step \"reboot\" takes \"survive\" or \"keep\", but not both".into());
        }
        let bit = |number: &u32| 1_u32.checked_shl(number.checked_sub(1)?);
        let bits = numbers.iter().try_fold(0, |bits, number| Some(bits | bit(number)?));
        match bits.ok_or("expected the numbers of writes in keep, from 1 to 32")? {
            0 => Ok(Kept::Named(Survive::None)),
            bits => Ok(Kept::Listed(bits)),
        }
    }

    fn old_message(&self) -> Result<OldMessage, String> {
        let from = single("from", self.from.as_deref().map(LinkEnd::names).as_ref())?;
        let to = single("to", self.to.as_deref().map(LinkEnd::names).as_ref())?;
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
            (self.among, self.rounds, self.rest) = (names(talk.among), talk.rounds, talk.holds.then(|| HOLD.into()));
        }
        match large {
            Large::Ask(_, request, _) => {
                self.what = (request != Request::Write).then(|| request.word().into());
                match request {
                    Request::Transfer(to) => self.other = Some(Target::Node(to)),
                    Request::Members(changed) => [self.voters, self.learners, self.gone] = changed.map(names),
                    _ => {}
                }
            }
            Large::Reboot(_, Kept::Named(survive)) => self.survive = Some(survive).filter(|it| *it != Survive::None),
            Large::Reboot(_, Kept::Listed(bits)) => self.keep = Some(Kept::numbers(bits).collect()),
            Large::Redeliver(OldMessage { from, to, step, nth }, _) => {
                self.node = None;
                self.from = names(NodeSet::only(from)).map(LinkEnd::list);
                self.to = names(NodeSet::only(to)).map(LinkEnd::list);
                (self.step, self.nth) = (Some(step), Some(nth).filter(|nth| *nth > 1));
            }
            Large::Calm(among) => self.among = names(among),
            Large::Lead(..) | Large::Talk(..) | Large::Replace(_) => {}
        }
    }
}
