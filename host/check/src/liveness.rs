//! After the faults, the healed nodes elect a leader, leave any joint configuration, and answer the auditor's read of each key
//! (paper, 5.6). With `core` in `[faults]` and unchanged members, they must also catch up. They have the time `settle` for this,
//! and more while they make progress.
//!
//! Clients cannot ask a cluster to leave a joint configuration, so it must do that by itself.
//!
//! A node may have a one-way connection to the leader, since the leader may be a node that was not healed. Such a node
//! need not agree.
//!
//! The verdict is reached at the end of the run. Manual steps after the fault window may keep the cluster from
//! recovering, so a failure after such steps is inconclusive.
//!
//! If the members change, the checker only asks that the cluster elects a leader, answers, and leaves a joint
//! configuration. It does not ask that all nodes agree, since a removed node learns nothing more.
//!
//! - Inconclusive without: the end of the run
//! - For servers: A server leads within `settle` after the faults. A missing leader counts only if all members are up, and the
//!   clients run for 90 % of `settle`. A connected majority must also make progress during the faults.
//! - Servers need: a client, and logs that name leaders

use super::model::Model;
use super::{Breach, BreachKind, Missing, Status};
use crate::Clue;
use raftbox_abi::client::{Attempt, Outcome, Reply};
use raftbox_abi::note::{Body, Role};
use raftbox_event::units::seconds;
use raftbox_event::{Cause, ClientId, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_observe::links::Cuts;
use raftbox_observe::{EventRef, Observed};

pub(super) const NAME: &str = "liveness";
pub(super) const CLAIM: &str = "The cluster recovers in time after the faults";

/// The expected recovery of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expected {
    /// When the fault window ends.
    pub healed: Micros,
    /// The time limit from then on.
    pub within: Micros,
    /// The healed nodes.
    pub core: Vec<NodeId>,
    /// Whether they must agree in the end.
    pub agree: bool,
    /// Whether a person acted in addition to the scenario.
    pub acted: bool,
    /// The client that then reads every key.
    pub auditor: ClientId,
    /// The number of keys.
    pub keys: u64,
}

/// A healed cluster that serves clients, but is not done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unsettled {
    /// This leader of that term has a joint configuration.
    Joint(NodeId, u64),
    /// This node has not learned of every commit.
    Behind(NodeId),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Liveness {
    pub(super) expected: Option<Expected>,
    /// The auditor's reads that were answered.
    answered: Vec<u64>,
    /// The highest index that any node had noted as committed when the last of them was answered.
    owed: u64,
    /// The last node that became leader, and its term.
    led: Option<(NodeId, u64)>,
    /// The number of elections since the healing.
    elections: u64,
    cuts: Cuts,
    /// The last event.
    last: EventRef,
    over: bool,
}

impl Liveness {
    /// Takes note of an event of any kind.
    #[inline]
    pub(super) fn follow(&mut self, observed: &Observed<'_>) {
        self.last = observed.moment();
    }

    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model) {
        let Some(expected) = &self.expected else { return };
        match observed.event {
            Event::Cause(Cause::Link { from, to, up }) => self.cuts.set(*from, *to, *up),
            Event::Effect(Effect::Received { client, operation, body }) if *client == expected.auditor => {
                let number = Attempt::unpack(*operation).operation;
                let is_value = matches!(Reply::decode(body), Some(Reply::Ok(Outcome::Value(_))));
                if is_value && !self.answered.contains(&number) {
                    self.answered.push(number);
                    self.owed = model.committed_to();
                }
            }
            Event::Effect(Effect::Note { node, .. }) => {
                // A deposed leader can note its role again, or win late, while its successor leads.
                if let Some(Body::Role { role: Role::Leader, term, .. }) = observed.note.map(|note| &note.body)
                    && !self.led.is_some_and(|(other, later)| later > *term && model.node(other).leads().is_some())
                {
                    self.led = Some((*node, *term));
                    self.elections += u64::from(observed.at >= expected.healed);
                }
            }
            _ => {}
        }
    }

    /// Ends the run.
    pub(super) fn finish(&mut self) {
        self.over = true;
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let Some(expected) = &self.expected else { return Status::Unobserved(Missing::any("time limit for recovery")) };
        if !self.over {
            return Status::Unobserved(Missing::The("end of the run".into()));
        }
        match self.breach(expected, model) {
            Some(_) if expected.acted => Status::Unobserved(Missing::any("recovery without manual steps")),
            breach => breach.into(),
        }
    }

    fn breach(&self, expected: &Expected, model: &Model) -> Option<Breach> {
        let answered = self.answered.len() as u64;
        let standstill =
            |what| Breach::new(NAME, self.last, what).kind(BreachKind::Standstill).with(expected.core.iter().copied());
        let core = expected.core.iter().map(|node| format!("S{node}")).collect::<Vec<_>>().join(", ");
        if answered < expected.keys {
            let elected = if self.elections > 0 { self.led } else { None };
            let led = match elected {
                Some((node, term)) => {
                    format!("elections since then: {}, the last won by S{node} in term {term}", self.elections)
                }
                None => "no leader was elected since then".into(),
            };
            // The time limit grows while the cluster answers.
            let (within, keys) = (expected.within.max(self.last.at.saturating_sub(expected.healed)), expected.keys);
            let within = seconds(within);
            let what = format!(
                "{within} after the fault window ended and {core} were healed, only {answered} of {keys} reads were \
                 answered; {led}"
            );
            let (leader, term) = elected.unzip();
            return Some(standstill(what).with(leader).term(term));
        }
        Some(match self.unsettled(model)? {
            Unsettled::Joint(leader, term) => {
                let joint = &model.node(leader).configuration;
                let what = format!(
                    "{core} were healed, but in the end S{leader}, leader of term {term}, still has the configuration {joint}"
                );
                standstill(what).with([leader]).with(joint.voters()).term(term).clues(&[
                    Clue::Members(leader),
                    Clue::Election(leader, term),
                    Clue::Progress(leader, 0),
                ])
            }
            Unsettled::Behind(node) => {
                let (commit, owed, leader) = (model.commit_of(node), self.owed, self.led.map_or(0, |(node, _)| node));
                let what = format!(
                    "{core} were healed, but in the end S{node} has commit index {commit} instead of at least {owed}"
                );
                standstill(what).entry(commit).clues(&[Clue::Progress(node, leader), Clue::Progress(leader, node)])
            }
        })
    }

    /// Returns the first condition that the healed nodes do not meet yet after the last read.
    pub(super) fn unsettled(&self, model: &Model) -> Option<Unsettled> {
        let expected = self.expected.as_ref()?;
        if let Some((leader, term)) = self.led
            && model.node(leader).configuration.is_joint()
        {
            return Some(Unsettled::Joint(leader, term));
        }
        if !expected.agree {
            return None;
        }
        let leader = self.led.map_or(0, |(node, _)| node);
        let reaches = |from, to| !self.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
        let behind = |node: &&NodeId| {
            model.knows_commit_of(**node)
                && model.commit_of(**node) < self.owed
                && reaches(leader, **node)
                && reaches(**node, leader)
        };
        expected.core.iter().find(behind).map(|node| Unsettled::Behind(*node))
    }
}
