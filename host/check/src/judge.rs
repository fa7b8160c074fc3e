//! The judge of one Raft group: a model of its state, and the rules of Raft.
//!
//! The judge reads *notes*, in which a node reports a change of its state. The [`Model`] turns each note into a
//! [`NodeStep`], and the rules judge that step. The notes come from one *source*, which numbers the nodes from 1 on:
//!
//! - A guest, a Raft node written for raftbox, writes the notes itself. `Checkers` passes them on.
//! - `host/course` derives them from the RPCs of a *lab*, a student's solution in a course.
//! - `facts` and `programs` derive them from the output of real servers.
//!
//! A source has a [`Sight`]: the kinds of notes that it promises to write. All rules always run, but a rule counts only
//! if the sight has all kinds that the rule needs.
//!
//! A *turn* is one call into a node. Its notes can come in any order, so the rules that compare several of them wait
//! for [`Transition::TurnEnded`].
//!
//! # Adding a rule
//!
//! A rule is a file beside this one, such as `election_safety.rs`, with its `mod` line in `lib.rs` and a row in
//! `rules!` below. The first `STATE_RULE_COUNT` rows judge states, and the others single steps. The file has:
//!
//! - A header. Its first paragraph and the list at its end become the rule's row in `docs/reference/properties.md`. The
//!   items of that list begin with `Inconclusive without:`, `For servers:` or `Servers need:`.
//! - The constants `NAME` and `CLAIM`.
//! - A struct with the field `finding`, which keeps the first violation and counts the examined steps.
//! - The method `observe`, which gets each step with the model after that step, and `status`, for the result.
//!
//! A rule that reads a frequent transition must also be listed in [`Rules::observe`]. A rule also judges the facts of
//! real servers, unless `GUEST_ONLY_RULES` in `facts/rulings.rs` lists it. A lab reports it only if `OF_JUDGE` in
//! `host/course` lists it. If lost data can break it, add it to `DISKS` in `assumptions.rs`. Test it with a script in
//! `tests/scripts/check`: once where it fires, and once where it stays silent.

use crate::finding::Finding;
use crate::model::{Model, NodeStep, Transition};
use crate::{Breach, Missing, Ruling, Sight, Sighting, Status, Wording};
use raftbox_event::NodeId;
use raftbox_observe::{EventRef, Observed};

/// Defines `Rules`, with one field for each rule, and its methods that visit all rules without dynamic calls.
///
/// A row is `module::Struct: KINDS`, where `KINDS` are the constants of [`Sight`] that the rule needs, if any. The
/// order of the rows is the order of the rulings.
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
                vec![$(
                    Ruling::new(crate::$field::NAME, self.$field.status(model))
                        .after_examining(self.$field.finding.examined),
                )+]
            }
        }
    };
}

rules! {
    // The rules on states. `STATE_RULE_COUNT` must be their number.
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

    // The step rules.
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
const STATE_RULE_COUNT: usize = 18;

/// Returns the rules on single steps. Their violation is the wrong step itself, and need not do any harm in its run.
///
/// For example, a vote for a candidate with an outdated log violates the step rule `election-restriction`. The rule
/// `leader-completeness` is violated only if that candidate wins, and lacks a committed entry.
pub fn step_rules() -> impl Iterator<Item = &'static str> {
    Rules::CLAIMS[STATE_RULE_COUNT..].iter().map(|(name, _)| *name)
}

/// Whether a property is one of the [`step_rules`].
#[must_use]
pub fn is_step_rule(property: &str) -> bool {
    step_rules().any(|rule| rule == property)
}

impl Rules {
    /// Returns the name of each rule, and the kinds of notes that it needs.
    fn names_and_needs() -> impl Iterator<Item = (&'static str, Sight)> {
        Self::CLAIMS.iter().zip(Self::NEEDS).map(|((name, _), needs)| (*name, *needs))
    }

    /// Passes a step to the rules that need it, which are few for the most frequent transitions. `tests/sim/check.rs`
    /// compares the verdicts with those of [`observe_all`](Self::observe_all).
    #[inline]
    fn observe(&mut self, step: &NodeStep, model: &Model) {
        macro_rules! pass_to {
            ($($rule:ident),+) => {{ $(self.$rule.observe(step, model);)+ }};
        }

        // The lists below cover neither a contradictory note, nor a rule that waits for any next step of a node.
        if step.error.is_some() || self.leader_append_only.has_suspect() {
            return self.observe_all(step, model);
        }

        match step.transition {
            Transition::Other => pass_to!(notes, durable_is_synced, term_monotonic),
            Transition::Durable => pass_to!(notes, durable_is_synced, commit_is_durable),
            Transition::Appended { conflict: None, replaced: None, .. } => {
                pass_to!(notes, durable_is_synced, leader_append_only, log_matching, one_change_at_a_time);
            }
            Transition::Applied { .. } => pass_to!(notes, state_machine_safety, exactly_once),
            Transition::Acknowledges { .. } => pass_to!(notes, ack_matches_leader, saved_before_reply),
            Transition::Committed { conflict: None, .. } => pass_to!(
                notes,
                leader_completeness,
                state_machine_safety,
                commit_is_durable,
                configuration_safety,
                commit_monotonic,
                commit_rule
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
    pub(crate) skips_fast_paths: bool,
}

impl RaftJudge {
    /// Creates the judge for a source that promises some kinds of notes.
    #[must_use]
    pub fn new(nodes: NodeId, sight: Sight, wording: Wording) -> Self {
        let mut judge = Self::for_guests(Model::new(nodes));
        judge.model.tree.wording = wording;
        judge.set_sight(sight);
        judge
    }

    /// Creates the judge for guests, which promise a kind of note by writing one.
    pub(crate) fn for_guests(model: Model) -> Self {
        Self { model, rules: Rules::default(), skips_fast_paths: false }
    }

    /// Sets the kinds of notes that the source promises.
    pub fn set_sight(&mut self, sight: Sight) {
        self.model.sight = sight;
        self.model.learns_sight = false;
    }

    /// Processes an event: a start, a stop, or a note of this group.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        self.observe_step(observed);
    }

    /// Like [`observe`](Self::observe), but returns the step that the rules have judged, if the event is one.
    #[inline]
    pub(crate) fn observe_step(&mut self, observed: &Observed<'_>) -> Option<NodeStep> {
        if self.model.has_open_turn() {
            self.end_turn_if_over(observed);
        }
        let step = self.model.observe(observed)?;
        self.apply_rules(&step);
        Some(step)
    }

    /// Processes information about a node for which there is no note.
    pub fn observe_sighting(&mut self, now: EventRef, node: NodeId, sighting: Sighting) {
        if let Some(step) = self.model.observe_sighting(now, node, sighting) {
            self.apply_rules(&step);
        }
    }

    /// Judges a change that the source has made to the model itself.
    pub(crate) fn judge_step(&mut self, moment: EventRef, node: NodeId, transition: Transition) {
        self.apply_rules(&NodeStep::new(moment, node, transition));
    }

    /// Forgets the volatile state of a node, for a source that sees only its starts.
    pub fn restart(&mut self, node: NodeId) {
        self.model.restart(node);
    }

    /// Ends the open turn, unless the event still belongs to it.
    #[cold]
    fn end_turn_if_over(&mut self, observed: &Observed<'_>) {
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
    fn apply_rules(&mut self, step: &NodeStep) {
        if self.skips_fast_paths {
            self.rules.observe_all(step, &self.model);
        } else {
            self.rules.observe(step, &self.model);
        }
    }

    /// Returns the name and the finding of each rule that has the notes that it needs.
    pub(crate) fn findings(&self) -> impl Iterator<Item = (&'static str, &Finding)> {
        Rules::names_and_needs()
            .zip(self.rules.findings())
            .filter(|((_, needs), _)| self.model.sight.covers(*needs))
            .map(|((name, _), finding)| (name, finding))
    }

    pub(crate) fn finding(&self, property: &str) -> Option<&Finding> {
        self.findings().find(|(name, _)| *name == property).map(|(_, finding)| finding)
    }

    /// Returns the first violation of a rule so far.
    #[must_use]
    pub fn breach_of(&self, property: &str) -> Option<&Breach> {
        self.finding(property)?.violation()
    }

    /// Moves the violations of the step rules to a list, so that these rules report their next ones too.
    pub(crate) fn take_wrong_steps(&mut self, breaches: &mut Vec<Breach>) {
        for (finding, needs) in self.rules.findings_mut().into_iter().zip(Rules::NEEDS).skip(STATE_RULE_COUNT) {
            if self.model.sight.covers(*needs) {
                breaches.extend(finding.take_violation());
            }
        }
    }

    /// Returns the rules that are off, each with the first kind of note that it lacks.
    pub(crate) fn disabled_rules(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        Rules::names_and_needs().filter_map(|(name, needs)| Some((name, self.model.sight.first_missing(needs)?)))
    }

    /// Returns the kinds of notes that each rule needs, and its ruling. The ruling is valid only with those notes.
    pub(crate) fn rulings_with_needs(&self) -> impl Iterator<Item = (Sight, Ruling)> {
        Rules::NEEDS.iter().copied().zip(self.rules.rulings(&self.model))
    }

    /// Returns the ruling on each rule. A rule that lacks a kind of note is inconclusive, whatever it has found.
    pub(crate) fn rulings(&self) -> Vec<Ruling> {
        let sight = self.model.sight;
        let mut rulings = Vec::new();
        for (needs, mut ruling) in self.rulings_with_needs() {
            // The notes about messages are optional, so without them their rules get no ruling at all.
            if needs.covers(Sight::SENDS) && !sight.covers(Sight::SENDS) {
                continue;
            }

            // A ruling that is inconclusive already keeps its own reason.
            if matches!(ruling.status, Status::Held | Status::Violated(_))
                && let Some(note) = sight.first_missing(needs)
            {
                ruling.status = Status::Unobserved(Missing::Any(format!("note `{note}`")));
            }
            rulings.push(ruling);
        }
        rulings
    }
}
