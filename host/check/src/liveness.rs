//! The cluster recovers after the faults (paper, 5.6). The healed nodes must elect a leader, leave any joint
//! configuration, and answer the auditor's read of each key. They have the time `settle` for this, and more while they
//! make progress. With `core` in `[faults]`, they must also catch up, unless the members have changed. In a script, the
//! followers must also commit and apply entries.
//!
//! A run has a *fault window*. At its end, the scheduler *heals* at least a majority of the nodes, the *core*. Then one
//! client, the *auditor*, reads each key. The scheduler ends the run when all is done or the time is over, and this
//! checker judges the state at that end:
//!
//! 1. The auditor has a value for each key.
//! 2. The leader has no joint configuration. Clients cannot ask a cluster to leave one, so it must do that by itself.
//! 3. If the scenario demands it, each healed node knows of all commits up to the last read. A script
//!    always fails if no follower ever commits, or if a node does not apply its commits up to that read.
//!
//! ```text
//! S1 to S3 are healed. The auditor gets its last answer when index 40 is committed.
//! The leader never sends S3 the missing entries, and S3 ends with the commit index 25.      <- violation of 3
//! ```
//!
//! The leader may be a node that was not healed, so a healed node may have only a one-way connection to it. Such a node
//! need not catch up. If the members change, no node needs to, since a removed node learns nothing more.
//!
//! A *script* is a Raft node in JavaScript. It reports each of its steps, so raftbox can demand more of it.
//!
//! Manual steps after the fault window may keep the cluster from recovering, so a failure after them is inconclusive.
//!
//! - Inconclusive without: the end of the run
//! - For servers: The cluster recovers: a server leads within `settle` after the faults. raftbox reports a missing
//!   leader only if all members are up, and the clients run for 90 % of `settle`. A connected majority must also make
//!   progress during the faults.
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
    /// Whether each of them must know of all commits up to the auditor's last read.
    pub agree: bool,
    /// Whether a person has added manual steps to the scenario. A failure is then inconclusive.
    pub acted: bool,
    /// The client that then reads every key.
    pub auditor: ClientId,
    /// The number of keys.
    pub keys: u64,
}

/// A node that has won a term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Leader {
    node: NodeId,
    term: u64,
}

/// The reason why a healed cluster is not done, although it serves clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unsettled {
    /// This leader has a joint configuration.
    Joint(Leader),
    /// This node has not learned of every commit.
    Behind(NodeId),
    /// This node of a script has not applied the entries that it has committed.
    Unapplied(NodeId),
}

/// Stands for no particular node. Nodes are numbered from 1.
const NO_NODE: NodeId = 0;

/// Tracks the recovery of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Liveness {
    pub(super) expected: Option<Expected>,
    /// The numbers of the auditor's reads that were answered.
    answered_reads: Vec<u64>,
    /// The highest index that any node had committed when the last of them was answered.
    required_commit: u64,
    last_leader: Option<Leader>,
    elections_since_healing: u64,
    cuts: Cuts,
    /// A violation is reported at this event.
    last_event: EventRef,
    has_run_ended: bool,
}

impl Liveness {
    /// Gets each event, unlike [`observe`](Self::observe), which the fast paths of `Checkers` skip.
    #[inline]
    pub(super) fn set_last_event(&mut self, observed: &Observed<'_>) {
        self.last_event = observed.moment();
    }

    #[inline]
    pub(super) fn observe(&mut self, observed: &Observed<'_>, model: &Model) {
        let Some(expected) = &self.expected else { return };
        match observed.event {
            Event::Cause(Cause::Link { from, to, up }) => self.cuts.set(*from, *to, *up),
            Event::Effect(Effect::Received { client, operation, body }) if *client == expected.auditor => {
                // Several attempts of one read can get an answer.
                let read = Attempt::unpack(*operation).operation;
                let is_value = matches!(Reply::decode(body), Some(Reply::Ok(Outcome::Value(_))));
                if is_value && !self.answered_reads.contains(&read) {
                    self.answered_reads.push(read);
                    self.required_commit = model.highest_commit();
                }
            }
            Event::Effect(Effect::Note { node, .. }) => {
                let Some(&Body::Role { role: Role::Leader, term, .. }) = observed.note.map(|note| &note.body) else {
                    return;
                };

                // A deposed leader can report its role again, or win late, while its successor leads.
                if self
                    .last_leader
                    .is_some_and(|last| last.term > term && model.node(last.node).leader_term().is_some())
                {
                    return;
                }
                self.last_leader = Some(Leader { node: *node, term });
                if observed.at >= expected.healed {
                    self.elections_since_healing += 1;
                }
            }
            _ => {}
        }
    }

    /// Ends the run.
    pub(super) fn finish(&mut self) {
        self.has_run_ended = true;
    }

    pub(super) fn status(&self, model: &Model) -> Status {
        let Some(expected) = &self.expected else { return Status::Unobserved(Missing::any("time limit for recovery")) };
        if !self.has_run_ended {
            return Status::Unobserved(Missing::The("end of the run".into()));
        }

        let breach = if (self.answered_reads.len() as u64) < expected.keys {
            self.unanswered_reads_breach(expected)
        } else if let Some(unsettled) = self.unsettled(model) {
            self.unsettled_breach(expected, model, unsettled)
        } else {
            return Status::Held;
        };

        if expected.acted {
            return Status::Unobserved(Missing::any("recovery without manual steps"));
        }
        breach.into()
    }

    /// Returns the first condition that the healed nodes do not meet yet after the last read.
    pub(super) fn unsettled(&self, model: &Model) -> Option<Unsettled> {
        let expected = self.expected.as_ref()?;
        if let Some(leader) = self.last_leader
            && model.node(leader.node).configuration.is_joint()
        {
            return Some(Unsettled::Joint(leader));
        }

        let is_script = model.has_complete_notes;
        let has_unapplied = |id: &&NodeId| {
            model.find_node(**id).is_some_and(|node| {
                node.is_up && node.is_log_known && node.applied < node.commit.min(self.required_commit)
            })
        };
        if is_script && let Some(node) = expected.core.iter().find(has_unapplied) {
            return Some(Unsettled::Unapplied(*node));
        }

        let followers_never_commit = is_script && !model.followers_note_commits;
        if !expected.agree && !followers_never_commit {
            return None;
        }

        let leader = self.leader_id();
        let reaches = |from, to| !self.cuts.is_cut(Endpoint::Node(from), Endpoint::Node(to));
        for &node in &expected.core {
            let is_behind = model.knows_commit_of(node) && model.commit_of(node) < self.required_commit;
            // A script has fixed voters, and its other nodes stay silent.
            let is_spare = is_script
                && model.committed_members().is_some_and(|members| members.voters().all(|voter| voter != node));
            if is_behind && !is_spare && reaches(leader, node) && reaches(node, leader) {
                return Some(Unsettled::Behind(node));
            }
        }
        None
    }

    fn leader_id(&self) -> NodeId {
        self.last_leader.map_or(NO_NODE, |leader| leader.node)
    }

    fn unanswered_reads_breach(&self, expected: &Expected) -> Breach {
        // The time limit grows while the cluster answers.
        let waited = expected.within.max(self.last_event.at.saturating_sub(expected.healed));
        let failure = format!(
            "{} after the fault window ended and {} were healed, only {} of {} reads were answered",
            seconds(waited),
            healed_names(expected),
            self.answered_reads.len(),
            expected.keys
        );

        let elections = self.elections_since_healing;
        match self.last_leader {
            Some(Leader { node, term }) if elections > 0 => {
                let sentence =
                    format!("{failure}; elections since then: {elections}, the last won by S{node} in term {term}");
                self.standstill(expected, sentence).involving([node]).term(term)
            }
            _ => self.standstill(expected, format!("{failure}; no leader was elected since then")),
        }
    }

    fn unsettled_breach(&self, expected: &Expected, model: &Model, unsettled: Unsettled) -> Breach {
        let healed = healed_names(expected);
        match unsettled {
            Unsettled::Joint(Leader { node, term }) => {
                let joint = &model.node(node).configuration;
                let sentence = format!(
                    "{healed} were healed, but in the end S{node}, leader of term {term}, still has the configuration \
                     {joint}"
                );
                let clues = [Clue::Members(node), Clue::Election(node, term), Clue::Progress(node, NO_NODE)];
                self.standstill(expected, sentence).involving([node]).involving(joint.voters()).term(term).clues(&clues)
            }
            Unsettled::Unapplied(node) => {
                let applied = model.node(node).applied;
                let sentence = format!(
                    "{healed} were healed, but in the end S{node} has applied its commits only up to index {applied}"
                );
                self.standstill(expected, sentence).entry(applied).clues(&[Clue::Progress(node, NO_NODE)])
            }
            Unsettled::Behind(node) => {
                let commit = model.commit_of(node);
                let sentence = format!(
                    "{healed} were healed, but in the end S{node} has commit index {commit} instead of at least {}",
                    self.required_commit
                );
                let leader = self.leader_id();
                let clues = [Clue::Progress(node, leader), Clue::Progress(leader, node)];
                self.standstill(expected, sentence).entry(commit).clues(&clues)
            }
        }
    }

    /// Returns a violation at the end of the run that concerns all healed nodes.
    fn standstill(&self, expected: &Expected, sentence: String) -> Breach {
        Breach::new(NAME, self.last_event, sentence)
            .kind(BreachKind::Standstill)
            .involving(expected.core.iter().copied())
    }
}

/// Lists the healed nodes, as in "S1, S2, S3".
fn healed_names(expected: &Expected) -> String {
    let names: Vec<_> = expected.core.iter().map(|node| format!("S{node}")).collect();
    names.join(", ")
}
