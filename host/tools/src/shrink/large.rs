//! Shrinks a *row*: a list of large steps that follow each other at once. A redelivery names its message by a step's number, so
//! each removal renumbers the rest.

use super::{Shrinker, simplify};
use raftbox_event::units::Span;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Kept, Large, Request, Step, Survive, Syncs, Talk, Target};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

/// The most steps among which the search removes each pair.
const PAIRS_MAX: usize = 24;
/// A row with more steps is also tried with other seeds.
const LONG: usize = 12;
const SECOND: Micros = 1_000_000;

/// A step with the number that it had in its scenario, from 1. A new step has 0.
pub(super) type Numbered = (u32, Step);

pub(super) fn numbered(scenario: &Scenario) -> Vec<Numbered> {
    (1..).zip(scenario.step.iter().cloned()).collect()
}

/// Drops the old numbers, and points each redelivery to the new number of its step. A redelivery whose step is gone is left out.
pub(super) fn renumbered(steps: Vec<Numbered>) -> Vec<Step> {
    let (mut numbers, mut kept) = (Vec::new(), Vec::new());
    for (number, mut step) in steps {
        if let Act::Large(Large::Redeliver(message, _)) = &mut step.act {
            let Some((_, new)) = numbers.iter().zip(1..).find(|(old, _)| **old == message.step) else { continue };
            message.step = new;
        }
        numbers.push(number);
        kept.push(step);
    }
    kept
}

/// Gives the nodes of a scenario other numbers, and removes the steps of a node that gets none.
fn rename(scenario: &mut Scenario, new: &mut dyn FnMut(NodeId) -> Option<NodeId>) {
    let steps = numbered(scenario).into_iter().filter_map(|(number, mut step)| {
        match &mut step.act {
            Act::Large(large) => *large = large.renamed(new)?,
            Act::Disk(Target::Node(node), _)
            | Act::Stall(Syncs::Of(Target::Node(node)))
            | Act::Complete(Syncs::Of(Target::Node(node)))
            | Act::Fail(Syncs::Of(Target::Node(node))) => *node = new(*node)?,
            _ => {}
        }
        Some((number, step))
    });
    scenario.step = renumbered(steps.collect());
}

fn remove_node(scenario: &mut Scenario, gone: NodeId) {
    rename(scenario, &mut |node| (node != gone).then(|| node - u32::from(node > gone)));
    scenario.nodes -= 1;
    let voters = scenario.voters.map(|voters| voters - u32::from(gone <= voters));
    scenario.voters = voters.filter(|voters| *voters < scenario.nodes);
}

/// Returns simpler forms of a large step, the simplest first.
fn simpler(step: Large, nodes: u32) -> Vec<Large> {
    let with = |change: &dyn Fn(&mut Talk)| {
        let mut step = step;
        step.talk().into_iter().for_each(change);
        step
    };
    let all = NodeSet::first(nodes);
    let mut forms =
        vec![with(&|talk| *talk = Talk::default()), with(&|talk| (talk.rounds, talk.holds) = (None, false))];
    forms.push(with(&|talk| talk.holds = false));
    forms.push(with(&|talk| talk.among = NodeSet::EMPTY));
    // A set without its own node means the same, but reads worse.
    if let Some(Target::Node(node)) = step.target() {
        forms.push(with(&|talk| {
            talk.among = if talk.among.is_empty() { talk.among } else { talk.among | NodeSet::only(node) }
        }));
    }
    match step {
        Large::Reboot(node, Kept::Named(Survive::All)) => forms.push(Large::Reboot(node, Kept::Named(Survive::None))),
        Large::Reboot(node, kept) if kept != Kept::Named(Survive::None) => {
            forms.extend([Survive::None, Survive::All].map(|survive| Large::Reboot(node, Kept::Named(survive))));
        }
        Large::Ask(node, Request::Retry, talk) => forms.push(Large::Ask(node, Request::Write, talk)),
        Large::Calm(among) if !among.is_empty() || among == all => forms.push(Large::Calm(NodeSet::EMPTY)),
        _ => {}
    }
    forms.retain(|form| *form != step);
    forms.dedup();
    forms
}

impl<E: Engine<Turn>> Shrinker<'_, '_, E> {
    pub(super) fn reduce_row(&mut self) -> Result<(), Abort> {
        self.reduce_steps()?;
        // A useless step can seem necessary, only because it shifts this seed's timeouts. Other seeds can do without it.
        if self.best.len() > LONG {
            self.with_other_seeds(super::OTHER_SEEDS, Self::reduce_steps)?;
        }
        self.use_lead_only_for_winners()?;
        // The duration stays twice as long as needed, because the steps can take longer once the node is fixed.
        let ends = Span((2 * self.at + SECOND / 2).next_multiple_of(SECOND));
        self.try_with(&[ends], |scenario, ends| scenario.duration = scenario.duration.min(ends)).map(drop)
    }

    fn reduce_steps(&mut self) -> Result<(), Abort> {
        loop {
            self.remove_steps(|_, _| false)?;
            let mut is_simpler = self.simplify_with(&simplify::settings(self.scenario()))?;
            is_simpler |=
                self.remove_nodes()? | self.replace_start()? | self.replace_flood()? | self.simplify_steps()?;
            if !is_simpler && !self.remove_pair()? {
                return Ok(());
            }
        }
    }

    /// Removes nodes, but leaves three: a smaller cluster has no majority to spare.
    fn remove_nodes(&mut self) -> Result<bool, Abort> {
        let before = self.scenario().nodes;
        while let nodes @ 4.. = self.scenario().nodes
            && self.try_with(&Vec::from_iter((1..=nodes).rev()), remove_node)?
        {}
        Ok(self.scenario().nodes < before)
    }

    /// Replaces the first steps by one election. They often only bring a leader about.
    fn replace_start(&mut self) -> Result<bool, Abort> {
        let Scenario { step, nodes, .. } = self.scenario();
        let counts = (2..step.len().min(PAIRS_MAX)).rev();
        let starts = Vec::from_iter(counts.flat_map(|count| (1..=*nodes).map(move |leader| (count, leader))));
        self.try_with(&starts, |scenario, (count, leader)| {
            let mut steps = numbered(scenario);
            steps.splice(..count, [(0, Step::next(Act::Large(Large::Lead(Target::Node(leader), Talk::default()))))]);
            scenario.step = renumbered(steps);
        })
    }

    /// Replaces many old messages in a row by the timeout of one node. They often only let the time pass.
    fn replace_flood(&mut self) -> Result<bool, Abort> {
        let Scenario { step, nodes, .. } = self.scenario();
        let is_old = |step: &Step| matches!(step.act, Act::Large(Large::Redeliver(..)));
        let (mut changes, mut end) = (Vec::new(), 0);
        for run in step.chunk_by(|one, next| is_old(one) && is_old(next)) {
            end += run.len();
            changes.extend((1..=*nodes).filter(|_| run.len() > 2).map(|node| (end - run.len(), end, node)));
        }
        self.try_with(&changes, |scenario, (start, end, node)| {
            let timeout = Large::Talk(Some(Target::Node(node)), Talk { among: NodeSet::only(node), ..Talk::default() });
            let mut steps = numbered(scenario);
            steps.splice(start..end, [(0, Step::next(Act::Large(timeout)))]);
            scenario.step = renumbered(steps);
        })
    }

    fn simplify_steps(&mut self) -> Result<bool, Abort> {
        let mut is_simpler = false;
        for place in 0..self.best.len() {
            if let Act::Large(step) = self.scenario().step[place].act {
                let forms = simpler(step, self.scenario().nodes);
                is_simpler |= self.try_with(&forms, |scenario, form| scenario.step[place].act = Act::Large(form))?;
            }
        }
        Ok(is_simpler)
    }

    /// Removes two steps that cancel each other, such as the removal of a node and its return.
    fn remove_pair(&mut self) -> Result<bool, Abort> {
        let count = Some(self.best.len()).filter(|count| *count <= PAIRS_MAX).unwrap_or(0);
        let pairs = Vec::from_iter((0..count).flat_map(|later| (0..later).map(move |earlier| [later, earlier])));
        self.try_with(&pairs, |scenario, places| {
            let mut steps = numbered(scenario);
            places.into_iter().for_each(|place| drop(steps.remove(place)));
            scenario.step = renumbered(steps);
        })
    }

    /// Replaces each `lead` whose node does not win by a plain timeout of that node, if the violation stays.
    fn use_lead_only_for_winners(&mut self) -> Result<(), Abort> {
        let header = raftbox_scenario::plan::Header { plan: self.best.plan.clone(), ..self.header.clone() };
        for (place, row) in crate::steps::follow(std::rc::Rc::clone(&self.engine), &header)?.iter().enumerate() {
            if let (Act::Large(Large::Lead(node, talk)), Some(_)) = (&row.step.act, &row.miss) {
                let forms = [Large::Talk(Some(*node), Talk { among: talk.among, ..Talk::default() })];
                self.try_with(&forms, |scenario, form| scenario.step[place].act = Act::Large(form))?;
            }
        }
        Ok(())
    }
}
