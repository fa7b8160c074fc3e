//! Follows the members of a cluster of programs. The operator's last change must complete, and then all members must know it.

use super::{CHANGE_COMPLETES, MEMBERS_AGREE};
use crate::{Breach, BreachKind, Missing, Ruling, Status};
use raftbox_event::units::seconds;
use raftbox_event::{Change, Micros, NodeId, Operation, Standing, printable};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::{NUMBER_STEP, Roster, Server};
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The part of a scenario that describes its operator.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct Operating {
    /// Its machine. The programs there can fail.
    pub machine: Option<NodeId>,
    /// Whether it changes the members, so that nobody else does.
    pub changes_members: bool,
    /// The machines of its Raft group.
    pub group: NodeSet,
    /// Whether it asks them for their lists of members.
    pub has_lists: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    pub(super) operating: Operating,
    pub(super) roster: Roster,
    /// The change that no server has confirmed yet, and its start.
    pending: Option<(NodeId, Change, Micros)>,
    confirmed: BTreeSet<Change>,
    /// The last refusal of each server since the last success.
    refusals: BTreeMap<NodeId, String>,
    /// The first mistake in each server's last list of members: a number, and the standing that the list gives it. `None` if it is right.
    lists: BTreeMap<NodeId, Option<(u8, Standing)>>,
    /// The time of the last start or confirmation that the operator has caused on each machine.
    touched: BTreeMap<NodeId, Micros>,
}

impl Members {
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let Some((node, operation)) = Operation::of(observed.event) else { return };
        self.roster.apply(observed.at, node, operation);
        match operation {
            Operation::Requests(change) => self.pending = Some((node, change, observed.at)),
            Operation::Confirms(change) => {
                (self.pending, self.refusals) = Default::default();
                self.confirmed.insert(change);
                self.touched.insert(node, observed.at);
            }
            Operation::GivesUp(_) => (self.pending, self.refusals) = Default::default(),
            Operation::SwitchesOn | Operation::Stands(..) => drop(self.touched.insert(node, observed.at)),
            Operation::Refuses(why) => drop(self.refusals.insert(node, printable(why).into_owned())),
            Operation::Lists(wrong) => drop(self.lists.insert(node, wrong)),
            _ => {}
        }
    }

    /// Whether a server is certainly a member, and has had time to catch up after the faults.
    pub(super) fn must_catch_up(&self, node: NodeId, calm: &Range<Micros>) -> bool {
        self.roster.server(node).is_member()
            && self.touched.get(&node).is_none_or(|at| *at <= calm.start.midpoint(calm.end))
    }

    /// Returns the rulings. `running` has the servers that run, if the run is over and no program has failed.
    pub(super) fn rulings(&self, now: EventRef, calm: &Range<Micros>, running: Option<NodeSet>) -> Vec<Ruling> {
        let waited = seconds(now.at.max(calm.end) - calm.start);
        let breach = |property, what: String| Breach::new(property, now, format!("{waited} after the faults, {what}"));
        // A run ends early if its clients do. Then it is judged only if the operator has nothing left to wait for.
        let running = running.filter(|running| now.at >= calm.end || self.is_content(*running));
        let mut rulings = Vec::new();
        if self.pending.is_some() || !self.confirmed.is_empty() {
            rulings.push(
                Ruling::new(CHANGE_COMPLETES, self.completion(calm, running, &breach))
                    .after_examining(self.confirmed.len()),
            );
        }
        if self.operating.has_lists {
            let members =
                running.unwrap_or_default().iter().filter(|node| self.roster.server(*node).is_member()).count();
            rulings.push(Ruling::new(MEMBERS_AGREE, self.agreement(calm, running, &breach)).after_examining(members));
        }
        rulings
    }

    /// Whether the operator has nothing left to wait for.
    fn is_content(&self, running: NodeSet) -> bool {
        let members = self.roster.those(running & self.operating.group, Server::is_member);
        self.pending.is_none() && members.iter().all(|node| self.lists.get(&node) == Some(&None))
    }

    fn replies(&self) -> String {
        let all = Vec::from_iter(self.refusals.iter().map(|(node, why)| format!("S{node}: {why}")));
        if all.is_empty() { String::new() } else { format!("; last replies: {}", all.join("; ")) }
    }

    fn completion(
        &self,
        calm: &Range<Micros>,
        running: Option<NodeSet>,
        breach: &dyn Fn(&'static str, String) -> Breach,
    ) -> Status {
        let Some((node, change, since)) = self.pending else { return Status::Held };
        let has_quorum = running.is_some_and(|running| self.has_all_voters(running));
        if !has_quorum || since > calm.start.midpoint(calm.end) {
            return Status::Unobserved(Missing::any("half of `settle` in which all voters could make the last change"));
        }
        let what = format!("no server has confirmed the request to {}", change.words(&format!("S{node}")));
        if !self.confirmed.contains(&change) {
            let advice = format!("no such change has succeeded in this run, so check `{}` in [operator]", change.key());
            return Status::Unknown(format!("{what}; {advice}{}", self.replies()));
        }
        let breach =
            breach(CHANGE_COMPLETES, format!("{what}{}", self.replies())).kind(BreachKind::Standstill).with([node]);
        self.refusals.iter().fold(breach, |breach, (node, why)| breach.with([*node]).quoting(why)).into()
    }

    /// Whether each server runs that can be a voter, unless the operator keeps it off. An excuse can have allowed its end.
    fn has_all_voters(&self, running: NodeSet) -> bool {
        let missing = self.roster.those(self.operating.group - running, |server| server.may_vote() && !server.is_off);
        // A server can exit at its removal, unless that needs its vote.
        self.roster.those(missing, Server::may_be_removed) == missing
            && self.roster.is_majority(self.operating.group, running)
    }

    fn agreement(
        &self,
        calm: &Range<Micros>,
        running: Option<NodeSet>,
        breach: &dyn Fn(&'static str, String) -> Breach,
    ) -> Status {
        let has_time = !self.roster.is_busy && self.touched.values().all(|at| *at <= calm.start.midpoint(calm.end));
        let Some(running) = running.filter(|running| has_time && self.has_all_voters(*running)) else {
            return Status::Unobserved(Missing::any("half of `settle` in which all voters ran after the last change"));
        };
        let members = self.roster.those(running & self.operating.group, Server::is_member);
        if let Some((node, wrong)) = members.iter().find_map(|node| Some((node, (*self.lists.get(&node)?)?))) {
            return self.disagreement(members, node, wrong, breach);
        }
        match members.iter().find(|node| !self.lists.contains_key(node)) {
            Some(node) => Status::Unknown(format!("S{node} has not answered `list` of [operator]{}", self.replies())),
            None => Status::Held,
        }
    }

    /// Judges the first wrong list among those of some members. It gives the server with `number` the place `listed`.
    fn disagreement(
        &self,
        members: NodeSet,
        node: NodeId,
        (number, listed): (u8, Standing),
        breach: &dyn Fn(&'static str, String) -> Breach,
    ) -> Status {
        let machine = NodeId::from(number % NUMBER_STEP);
        let server = self.roster.server(machine);
        let (name, standing) = match server.number {
            newest if newest != number => (format!("the old server {number} of S{machine}"), Standing::Removed),
            _ if NodeId::from(number) == machine => (format!("S{machine}"), server.standing),
            _ => (format!("S{machine} (number {number})"), server.standing),
        };
        if server.or.is_some() && server.number == number {
            let what = match listed {
                Standing::Spare => format!("S{node} does not list {name}, but other members do"),
                _ => format!("S{node} lists {name} as {}, but other members do not", listed.words()),
            };
            return breach(MEMBERS_AGREE, what + "; the operator has given up that change")
                .by(node)
                .with([machine])
                .into();
        }
        let what = match listed {
            Standing::Spare => format!("S{node} does not list {name}, which is {}", standing.words()),
            _ => format!("S{node} lists {name} as {}, although that server is {}", listed.words(), standing.words()),
        };
        let alike = members.filter(|other| self.lists.get(&other) == Some(&Some((number, listed))));
        // If the text `voter` or `learner` of `[operator]` matches no reply, each list seems to lack the first such member.
        let mut earlier =
            (1..machine).filter(|other| self.operating.group.has(*other)).map(|other| self.roster.server(other));
        let is_first = !earlier.any(|other| (other.standing, other.or) == (standing, None));
        if listed == Standing::Spare && is_first && self.lists.keys().all(|other| alike.has(*other)) {
            return Status::Unknown(format!("{what}; all lists lack it, so check `{}` in [operator]", standing.word()));
        }
        let count = format!("; {} of {} members have this mistake", alike.len(), members.len());
        let what = if alike.len() > 1 { what + &count } else { what };
        breach(MEMBERS_AGREE, what).by(node).with([machine]).into()
    }
}
