//! The judge of one Raft group. It reads one stream of notes, and applies each rule at its step.
//!
//! Its *sources* are guests, the RPCs of a course's lab, and the facts and logs of servers. A source numbers the nodes from 1 on, and has a
//! [`Sight`]: the kinds of notes that it promises. A rule counts only if the sight has all kinds that the rule needs.
//!
//! The notes of one turn can come in any order. So the rules that compare several of them wait for the end of the turn.

use crate::compat::violation::Kept;
use crate::finding::Finding;
use crate::model::{Model, NodeStep, Transition};
use crate::{Breach, Missing, Ruling, Sight, Sighting, Status, Wording};
use raftbox_event::NodeId;
use raftbox_observe::{EventRef, Observed};

/// Lists the rules in the order of their rulings, each with the kinds of notes that it needs.
macro_rules! rules {
    ($($field:ident::$rule:ident: $($kind:ident)*,)+) => {
        #[derive(Clone, Debug, Default)]
        pub(crate) struct Rules { $(pub(crate) $field: crate::$field::$rule,)+ }

        impl Rules {
            pub(crate) const CLAIMS: &[(&str, &str)] = &[$((crate::$field::NAME, crate::$field::CLAIM),)+];
            const NEEDS: &[Sight] = &[$(Sight::of(&[$(Sight::$kind),*]),)+];

            #[inline(never)]
            fn observe_all(&mut self, step: &NodeStep, model: &Model) {
                $(self.$field.observe(step, model);)+
            }

            fn findings(&self) -> [&Finding; Self::CLAIMS.len()] {
                [$(&self.$field.finding,)+]
            }

            fn findings_mut(&mut self) -> [&mut Finding; Self::CLAIMS.len()] {
                [$(&mut self.$field.finding,)+]
            }

            fn rulings(&self, model: &Model) -> Vec<Ruling> {
                vec![$(Ruling::new(crate::$field::NAME, self.$field.status(model)).after_examining(self.$field.finding.examined),)+]
            }
        }
    };
}

rules! {
    election_safety::ElectionSafety: ROLE,
    leader_append_only::LeaderAppendOnly: ROLE,
    log_matching::LogMatching: APPEND,
    leader_completeness::LeaderCompleteness: ROLE APPEND COMMIT,
    state_machine_safety::StateMachineSafety: APPEND APPLY,
    one_durable_vote::OneDurableVote: ,
    durable_state_monotonic::DurableStateMonotonic: ,
    leader_has_votes::LeaderHasVotes: ROLE HARD_STATE CONFIG,
    commit_is_durable::CommitIsDurable: APPEND COMMIT,
    configuration_safety::ConfigurationSafety: CONFIG APPEND COMMIT,
    commit_monotonic::CommitMonotonic: ,
    snapshot_safety::SnapshotSafety: ,
    read_safety::ReadSafety: ,
    lease_safety::LeaseSafety: ,
    exactly_once::ExactlyOnce: ,
    guest_trap::GuestTrap: ,
    notes::Notes: ,
    durable_is_synced::DurableIsSynced: ,
    term_monotonic::TermMonotonic: ROLE,
    election_restriction::ElectionRestriction: ROLE HARD_STATE APPEND,
    ack_matches_leader::AckMatchesLeader: ROLE APPEND SENDS,
    saved_before_reply::SavedBeforeReply: HARD_STATE SENDS,
    commit_rule::CommitRule: ROLE CONFIG APPEND COMMIT DURABLE,
    keeps_matching_entries::KeepsMatchingEntries: ROLE APPEND DURABLE EXACT_LOGS,
    members_follow_log::MembersFollowLog: CONFIG APPEND COMMIT EXACT_LOGS,
    one_change_at_a_time::OneChangeAtATime: ROLE CONFIG APPEND COMMIT EXACT_LOGS,
    read_is_confirmed::ReadIsConfirmed: CONFIG COMMIT,
}

/// The number of rules at the start of the table above that judge states. The step rules follow them.
const OF_STATES: usize = 18;

/// Returns the rules on single steps. Their violation is the wrong step itself, and need not do any harm in its run.
pub fn step_rules() -> impl Iterator<Item = &'static str> {
    Rules::CLAIMS[OF_STATES..].iter().map(|(name, _)| *name)
}

/// Whether a property is one of the [`step_rules`].
#[must_use]
pub fn is_step_rule(property: &str) -> bool {
    step_rules().any(|rule| rule == property)
}

impl Rules {
    /// Returns the name of each rule, and the kinds of notes that it needs.
    fn all() -> impl Iterator<Item = (&'static str, Sight)> {
        Self::CLAIMS.iter().zip(Self::NEEDS).map(|((name, _), needs)| (*name, *needs))
    }

    /// Passes a transition to the rules that need it, which are few for the most frequent transitions. `tests/sim/check.rs` compares the
    /// verdicts with those of [`observe_all`](Self::observe_all).
    #[inline]
    fn observe(&mut self, step: &NodeStep, model: &Model) {
        macro_rules! ask {
            ($($field:ident)+) => {{ $(self.$field.observe(step, model);)+ }};
        }
        if step.error.is_some() || self.leader_append_only.has_suspect() {
            return self.observe_all(step, model);
        }
        match step.transition {
            Transition::Other => ask!(notes durable_is_synced term_monotonic),
            Transition::Durable => ask!(notes durable_is_synced commit_is_durable),
            Transition::Appended { clash: None, replaced: None, .. } => {
                ask!(notes durable_is_synced leader_append_only log_matching one_change_at_a_time);
            }
            Transition::Applied { .. } => ask!(notes state_machine_safety exactly_once),
            Transition::Acknowledges { .. } => ask!(notes ack_matches_leader saved_before_reply),
            Transition::Committed { clash: None, .. } => ask!(
                notes leader_completeness state_machine_safety commit_is_durable configuration_safety commit_monotonic commit_rule
            ),
            _ => self.observe_all(step, model),
        }
    }
}

/// The model of one Raft group, and all rules of Raft.
#[derive(Clone, Debug)]
pub struct RaftJudge {
    pub(crate) model: Model,
    pub(crate) rules: Rules,
    /// Whether each rule gets each transition. Tests set this, to compare the verdicts with those of the fast path.
    pub(crate) asks_all: bool,
}

impl RaftJudge {
    /// Creates the judge for a source that promises some kinds of notes.
    #[must_use]
    pub fn new(nodes: NodeId, sight: Sight, wording: Wording) -> Self {
        let mut judge = Self::of_guests(Model::new(nodes));
        judge.model.tree.wording = wording;
        judge.promise(sight);
        judge
    }

    /// Creates the judge for guests, which promise a kind of note by writing one.
    pub(crate) fn of_guests(model: Model) -> Self {
        Self { model, rules: Rules::default(), asks_all: false }
    }

    /// Sets the kinds of notes that the source promises.
    pub fn promise(&mut self, sight: Sight) {
        (self.model.sight, self.model.learns_sight) = (sight, false);
    }

    /// Processes an event: a start, a stop, or a note of this group.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.follow(observed);
    }

    /// Does the same, and returns the change.
    #[inline]
    pub(crate) fn follow(&mut self, observed: &Observed<'_>) -> Option<NodeStep> {
        if self.model.has_open_turn() {
            self.end_turn_before(observed);
        }
        let step = self.model.observe(observed)?;
        self.judge(&step);
        Some(step)
    }

    /// Processes information about a node for which there is no note.
    pub fn sighted(&mut self, now: EventRef, node: NodeId, sighting: Sighting) {
        if let Some(step) = self.model.sighted(now, node, sighting) {
            self.judge(&step);
        }
    }

    /// Judges a change that the source has made to the model itself.
    pub(crate) fn judge_step(&mut self, moment: EventRef, node: NodeId, transition: Transition) {
        self.judge(&NodeStep { event: moment.number(), at: moment.at, node, transition, error: None });
    }

    /// Forgets the volatile state of a node, for a source that sees only its starts.
    pub fn restart(&mut self, node: NodeId) {
        self.model.restart(node);
    }

    #[cold]
    fn end_turn_before(&mut self, observed: &Observed<'_>) {
        if self.model.ends_turn(observed.event) {
            self.end_turn();
        }
    }

    /// Judges the turn that has just ended, if it has changed something that waits for its end.
    #[inline]
    pub(crate) fn end_turn(&mut self) {
        if self.model.has_open_turn()
            && let Some(step) = self.model.end_turn()
        {
            self.rules.observe_all(&step, &self.model);
        }
    }

    #[inline]
    fn judge(&mut self, step: &NodeStep) {
        if self.asks_all { self.rules.observe_all(step, &self.model) } else { self.rules.observe(step, &self.model) }
    }

    /// Returns the name and the finding of each rule that has the notes that it needs.
    pub(crate) fn findings(&self) -> impl Iterator<Item = (&'static str, &Finding)> {
        let all = Rules::all().zip(self.rules.findings());
        all.filter(|((_, needs), _)| self.model.sight.covers(*needs)).map(|((name, _), finding)| (name, finding))
    }

    pub(crate) fn finding(&self, property: &str) -> Option<&Finding> {
        self.findings().find(|(name, _)| *name == property).map(|(_, finding)| finding)
    }

    /// Returns the first violation of a rule so far.
    #[must_use]
    pub fn breach_of(&self, property: &str) -> Option<&Breach> {
        self.finding(property)?.violation().map(|Kept { breach, .. }| breach)
    }

    /// Moves the violations of the step rules to a list, so that these rules report their next ones too.
    pub(crate) fn take_wrong_steps(&mut self, all: &mut Vec<Breach>) {
        for (finding, needs) in self.rules.findings_mut().into_iter().zip(Rules::NEEDS).skip(OF_STATES) {
            if self.model.sight.covers(*needs) {
                all.extend(finding.take());
            }
        }
    }

    /// Returns the rules that are off, each with the first kind of note that it lacks.
    pub(crate) fn off(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        Rules::all().filter_map(|(name, needs)| Some((name, self.model.sight.first_missing(needs)?)))
    }

    /// Returns each rule with the kinds of notes that it needs, and its result if it has them.
    pub(crate) fn rulings_with_needs(&self) -> impl Iterator<Item = (Sight, Ruling)> {
        Rules::NEEDS.iter().copied().zip(self.rules.rulings(&self.model))
    }

    /// Returns the ruling on each rule. The notes about messages are optional, so without them their rules have none.
    pub(crate) fn rulings(&self) -> Vec<Ruling> {
        let (sight, mut rulings) = (self.model.sight, Vec::new());
        for (needs, ruling) in self.rulings_with_needs() {
            if needs.covers(Sight::SENDS) && !sight.covers(Sight::SENDS) {
                continue;
            }
            let status = match (ruling.status, sight.first_missing(needs)) {
                (Status::Held | Status::Violated(_), Some(note)) => {
                    Status::Unobserved(Missing::Any(format!("note `{note}`")))
                }
                (status, _) => status,
            };
            rulings.push(Ruling { status, ..ruling });
        }
        rulings
    }
}
