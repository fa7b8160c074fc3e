//! Shrinks a *row*: a list of large steps that follow each other at once.
//!
//! A *large step* is a whole exchange. In `Lead` a node campaigns, in `Ask` it gets a request, and in `Redeliver` an
//! old message arrives again. The [`Talk`] of a step limits which nodes exchange messages, and for how many rounds.
//!
//! Each pass here proposes changes. The [`Shrinker`] runs them, and keeps the first one that leaves the violation.
//!
//! A redelivery names its message by the number of the step that has sent it. So each removal renumbers the rest:
//!
//! ```text
//! before                      without step 1
//! 1  S1 leads
//! 2  S2 leads                 1  S2 leads
//! 3  redeliver from step 1
//! 4  redeliver from step 2    2  redeliver from step 1
//! ```

use super::times::SECOND;
use super::{Shrinker, simplify};
use raftbox_event::NodeId;
use raftbox_event::units::Span;
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Kept, Large, Request, Step, Survive, Syncs, Talk, Target};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::cmp::Ordering;
use std::ops::Range;
use std::rc::Rc;

/// Limits two expensive passes. `remove_pair` skips longer rows, and `replace_start` replaces fewer steps than this.
const EXHAUSTIVE_STEPS_MAX: usize = 24;
/// A row with more steps is also tried with other seeds.
const SHORT_ROW_MAX: usize = 12;
/// The fewest nodes to keep. In a smaller cluster, a majority needs every node.
const NODES_MIN: u32 = 3;
/// This number of consecutive redeliveries is a flood.
const FLOOD_MIN: usize = 3;

/// A step during an edit of its list.
#[derive(Clone)]
pub(super) struct NumberedStep {
    /// The number that it had in its scenario, from 1. A new step has 0.
    old_number: u32,
    step: Step,
}

pub(super) fn numbered_steps(scenario: &Scenario) -> Vec<NumberedStep> {
    (1..).zip(&scenario.step).map(|(old_number, step)| NumberedStep { old_number, step: step.clone() }).collect()
}

/// Ends an edit: points each redelivery to the new number of its step, or leaves it out if that step is gone.
pub(super) fn renumber(steps: Vec<NumberedStep>) -> Vec<Step> {
    let mut kept_steps = Vec::new();
    let mut old_numbers = Vec::new();
    for NumberedStep { old_number, mut step } in steps {
        if let Act::Large(Large::Redeliver(message, _)) = &mut step.act {
            let sender = old_numbers.iter().zip(1..).find(|(old, _)| **old == message.step);
            let Some((_, new_number)) = sender else { continue };
            message.step = new_number;
        }
        old_numbers.push(old_number);
        kept_steps.push(step);
    }
    kept_steps
}

/// Replaces the steps at some indexes by one large step.
fn replace_steps(scenario: &mut Scenario, indexes: Range<usize>, replacement: Large) {
    let mut steps = numbered_steps(scenario);
    steps.splice(indexes, [NumberedStep { old_number: 0, step: Step::next(Act::Large(replacement)) }]);
    scenario.step = renumber(steps);
}

/// Gives the nodes in a step other IDs. Returns `None` if the step is about a node that gets none.
fn rename_nodes(mut numbered: NumberedStep, new_id: &mut dyn FnMut(NodeId) -> Option<NodeId>) -> Option<NumberedStep> {
    match &mut numbered.step.act {
        Act::Large(large) => *large = large.renamed(new_id)?,
        Act::Disk(Target::Node(node), _)
        | Act::Stall(Syncs::Of(Target::Node(node)))
        | Act::Complete(Syncs::Of(Target::Node(node)))
        | Act::Fail(Syncs::Of(Target::Node(node))) => *node = new_id(*node)?,
        _ => {}
    }
    Some(numbered)
}

/// Removes a node with its steps. The nodes after it move down: without S2, S3 becomes S2.
fn remove_node(scenario: &mut Scenario, removed: NodeId) {
    let mut new_id = |node: NodeId| match node.cmp(&removed) {
        Ordering::Less => Some(node),
        Ordering::Equal => None,
        Ordering::Greater => Some(node - 1),
    };
    let steps = numbered_steps(scenario).into_iter().filter_map(|step| rename_nodes(step, &mut new_id));
    scenario.step = renumber(steps.collect());
    scenario.nodes -= 1;

    // The first `voters` nodes vote. If those are all nodes, the key is not needed.
    if let Some(voters) = scenario.voters {
        let voters = if removed <= voters { voters - 1 } else { voters };
        scenario.voters = if voters < scenario.nodes { Some(voters) } else { None };
    }
}

/// Returns simpler forms of a large step, the simplest first.
fn simpler_forms(step: Large) -> Vec<Large> {
    let with_talk = |change: &dyn Fn(Talk) -> Talk| {
        let mut form = step;
        if let Some(talk) = form.talk() {
            *talk = change(*talk);
        }
        form
    };

    // Lift the limits on the messages. An empty set stands for all nodes.
    let mut forms = vec![
        with_talk(&|_| Talk::default()),
        with_talk(&|talk| Talk { rounds: None, holds: false, ..talk }),
        with_talk(&|talk| Talk { holds: false, ..talk }),
        with_talk(&|talk| Talk { among: NodeSet::EMPTY, ..talk }),
    ];
    // A set without the step's own node means the same, but reads worse.
    if let Some(Target::Node(node)) = step.target() {
        forms.push(with_talk(&|talk| {
            if talk.among.is_empty() { talk } else { Talk { among: talk.among | NodeSet::only(node), ..talk } }
        }));
    }

    // Simplify the action. The simplest reboot loses all unsynced writes, and the next simplest keeps them all.
    match step {
        Large::Reboot(node, kept) if kept != Kept::Named(Survive::None) => {
            forms.extend([Survive::None, Survive::All].map(|survive| Large::Reboot(node, Kept::Named(survive))));
        }
        Large::Ask(node, Request::Retry, talk) => forms.push(Large::Ask(node, Request::Write, talk)),
        Large::Calm(_) => forms.push(Large::Calm(NodeSet::EMPTY)),
        _ => {}
    }

    forms.retain(|form| *form != step);
    forms.dedup();
    forms
}

/// Returns the step in which a node times out, and then talks to some nodes.
fn timeout_step(node: Target, among: NodeSet) -> Large {
    Large::Talk(Some(node), Talk { among, ..Talk::default() })
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    /// Runs all passes for a row.
    pub(super) fn reduce_row(&mut self) -> Result<(), Abort> {
        self.reduce_steps()?;
        // A useless step can seem necessary, only because it shifts this seed's timeouts. Other seeds do without it.
        if self.best.len() > SHORT_ROW_MAX {
            self.with_other_seeds(super::OTHER_SEEDS, Self::reduce_steps)?;
        }
        self.use_lead_only_for_winners()?;

        // The duration stays twice as long as needed, because the steps can take longer once the node is fixed.
        let end = Span((2 * self.best_violation_at + SECOND / 2).next_multiple_of(SECOND));
        self.try_change(&|scenario| scenario.duration = scenario.duration.min(end))?;
        Ok(())
    }

    /// Repeats the passes until none of them changes the row.
    fn reduce_steps(&mut self) -> Result<(), Abort> {
        loop {
            self.remove_steps()?;
            let mut is_simpler = self.apply_simplifications(&simplify::settings(self.scenario()))?;
            is_simpler |= self.remove_nodes()?;
            is_simpler |= self.replace_start()?;
            is_simpler |= self.replace_flood()?;
            is_simpler |= self.simplify_steps()?;

            // The number of pairs is quadratic, so they are the last resort.
            if !is_simpler && !self.remove_pair()? {
                return Ok(());
            }
        }
    }

    fn remove_nodes(&mut self) -> Result<bool, Abort> {
        let count_before = self.scenario().nodes;
        while self.scenario().nodes > NODES_MIN {
            let highest_first = Vec::from_iter((1..=self.scenario().nodes).rev());
            if !self.try_values(&highest_first, remove_node)? {
                break;
            }
        }
        Ok(self.scenario().nodes < count_before)
    }

    /// Replaces as many of the first steps as possible by one election. Often their only purpose is to elect a leader.
    fn replace_start(&mut self) -> Result<bool, Abort> {
        let mut candidates = Vec::new();
        for step_count in (2..self.best.len().min(EXHAUSTIVE_STEPS_MAX)).rev() {
            candidates.extend((1..=self.scenario().nodes).map(|leader| (step_count, leader)));
        }

        self.try_values(&candidates, |scenario, (step_count, leader)| {
            replace_steps(scenario, 0..step_count, Large::Lead(Target::Node(leader), Talk::default()));
        })
    }

    /// Replaces a flood of redeliveries by the timeout of one node. They often only let the time pass.
    fn replace_flood(&mut self) -> Result<bool, Abort> {
        let is_redelivery = |step: &Step| matches!(step.act, Act::Large(Large::Redeliver(..)));
        let mut candidates = Vec::new();
        let mut start = 0;
        for group in self.scenario().step.chunk_by(|step, next| is_redelivery(step) && is_redelivery(next)) {
            let end = start + group.len();
            if group.len() >= FLOOD_MIN {
                candidates.extend((1..=self.scenario().nodes).map(|node| (start, end, node)));
            }
            start = end;
        }

        self.try_values(&candidates, |scenario, (start, end, node)| {
            replace_steps(scenario, start..end, timeout_step(Target::Node(node), NodeSet::only(node)));
        })
    }

    fn simplify_steps(&mut self) -> Result<bool, Abort> {
        let mut is_simpler = false;
        for index in 0..self.best.len() {
            if let Act::Large(step) = self.scenario().step[index].act {
                let forms = simpler_forms(step);
                is_simpler |= self.try_values(&forms, |scenario, form| scenario.step[index].act = Act::Large(form))?;
            }
        }
        Ok(is_simpler)
    }

    /// Removes two steps that cancel each other, such as the removal of a node and its return.
    fn remove_pair(&mut self) -> Result<bool, Abort> {
        let step_count = self.best.len();
        if step_count > EXHAUSTIVE_STEPS_MAX {
            return Ok(false);
        }

        let pairs = Vec::from_iter((0..step_count).flat_map(|later| (0..later).map(move |earlier| (earlier, later))));
        self.try_values(&pairs, |scenario, (earlier, later)| {
            let mut steps = numbered_steps(scenario);
            steps.remove(later);
            steps.remove(earlier);
            scenario.step = renumber(steps);
        })
    }

    /// Replaces each `lead` whose node does not win by a plain timeout of that node, if the violation stays.
    fn use_lead_only_for_winners(&mut self) -> Result<(), Abort> {
        let step_results = crate::steps::follow(Rc::clone(&self.engine), &self.best_header())?;
        for (index, result) in step_results.iter().enumerate() {
            let has_missed_its_goal = result.miss.is_some();
            if has_missed_its_goal && let Act::Large(Large::Lead(node, talk)) = result.step.act {
                let timeout = timeout_step(node, talk.among);
                self.try_change(&|scenario| scenario.step[index].act = Act::Large(timeout))?;
            }
        }
        Ok(())
    }
}
