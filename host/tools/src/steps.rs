//! Runs a list of large steps, and describes each step with the nodes' logs after it. `raftbox shrink` prints that.
//!
//! A *large step* is a whole action of Raft, such as "S2 wins an election". Each one gets a [`Row`], with a line for
//! each node:
//!
//! ```text
//! S1  leader        term 2  [1 1] 2
//! S2  follower      term 2  [snapshot@40 1×7] 2
//! ```
//!
//! A log lists the term of each entry, with the committed ones in brackets. `1×7` is seven entries of term 1.
//!
//! A *wrong step* is a violation of a rule for single steps, such as a second vote in one term. A run can go on from
//! there to its *harm*, the first violation of any other kind, such as a lost entry.

use raftbox_check::{Breach, Ruling, is_step_rule};
use raftbox_event::trace::Keep;
use raftbox_event::{Endpoint, NodeId, node_index};
use raftbox_observe::Observed;
use raftbox_observe::members::{Members, NodeSet};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Damage, Step, Syncs};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::script::Origin;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// Explains the form of a log.
pub const LEGEND: &str = "A log shows the term of each entry. The committed entries are in [brackets].";

/// A log prints up to this number of equal terms one by one, and more as `3×7`.
const REPEATS_MAX: usize = 4;

/// A step, and the nodes after it. The last step ends at its violation.
#[derive(Clone, Debug)]
pub struct Row {
    /// The step.
    pub step: Step,
    /// The reason why it failed, if it did.
    pub miss: Option<String>,
    /// Each node that has started, with its configuration if it has noted one.
    pub nodes: Vec<(NodeId, Node, Option<Members>)>,
    /// The wrong step and its harm, as far as they happen in this step. It is empty if the run has no such pair.
    pub violations: Vec<Breach>,
}

/// Continues a run after its wrong step. Returns its harm, if that happens within the large steps.
pub(crate) fn run_to_harm<E: Engine<Turn>>(simulation: &mut Simulation<E>) -> Result<Option<Breach>, Abort> {
    simulation.await_harm();
    while simulation.step_in_chain().is_some() {
        let record = simulation.record();
        if let Some(harm) = record.checkers.first_breach() {
            // Return the copy from the rulings, the verdicts on the whole run. Only that copy has the caveats, such as
            // a broken assumption.
            let rulings = record.rulings();
            let mut breaches = rulings.iter().filter_map(Ruling::breach);
            return Ok(breaches.find(|breach| breach.property == harm.property).cloned());
        }
        if !simulation.step(|_| ())? {
            break;
        }
    }
    Ok(None)
}

/// Returns the first violation of a run and its harm, if it is a wrong step that has one.
pub(crate) fn wrong_step_and_harm<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
) -> Result<Option<[Breach; 2]>, Abort> {
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    while simulation.record().checkers.first_breach().is_none() && simulation.step(|_| ())? {}

    let first = simulation.record().checkers.first_breach();
    let Some(wrong_step) = first.filter(|first| is_step_rule(&first.property)).cloned() else { return Ok(None) };
    Ok(run_to_harm(&mut simulation)?.map(|harm| [wrong_step, harm]))
}

/// Runs a plan whose steps follow each other at once, up to the harm of its wrong step, or else to its first violation.
///
/// # Errors
/// If the engine failed.
pub fn follow<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Vec<Row>, Abort> {
    let scenario = &header.plan.scenario;
    let mut upcoming_violations = wrong_step_and_harm(Rc::clone(&engine), header)?.into_iter().flatten().peekable();
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    if upcoming_violations.peek().is_some() {
        simulation.await_harm();
    }

    let mut rows = Vec::new();
    let mut violations_by_step = Vec::new();
    let mut cluster = ClusterState::new(scenario.nodes);
    loop {
        let nodes_before = cluster.started_nodes();
        let goes_on = simulation.step(|observed| cluster.observe(observed))?;

        // The first event of a step shows that the earlier ones have ended.
        let ended_count = match simulation.step_in_chain() {
            Some(running_step) if goes_on => running_step,
            _ => scenario.step.len(),
        };
        add_rows_up_to(ended_count, &scenario.step, &nodes_before, &mut rows);

        let event_count = simulation.record().trace.events();
        while let Some(violation) = upcoming_violations.next_if(|next| next.event.get() < event_count) {
            violations_by_step.push((ended_count, violation));
        }

        if simulation.record().checkers.first_breach().is_some() {
            add_rows_up_to(ended_count + 1, &scenario.step, &cluster.started_nodes(), &mut rows);
            break;
        }
        if ended_count == scenario.step.len() {
            break;
        }
    }

    for (index, violation) in violations_by_step {
        if let Some(row) = rows.get_mut(index) {
            row.violations.push(violation);
        }
    }
    for miss in simulation.misses().iter().filter(|miss| miss.origin == Origin::Scenario) {
        if let Some(row) = rows.get_mut(miss.place) {
            row.miss = Some(miss.why.clone());
        }
    }
    Ok(rows)
}

/// The states and the configurations that the nodes have reported so far.
struct ClusterState {
    nodes: Nodes,
    /// The configuration of each node. Index 0 is S1.
    members: Vec<Option<Members>>,
}

impl ClusterState {
    fn new(node_count: u32) -> Self {
        Self { nodes: Nodes::new(node_count), members: vec![None; node_count as usize] }
    }

    fn observe(&mut self, observed: &Observed<'_>) {
        self.nodes.observe(observed);
        if let Some((node, members)) = Members::noted(observed) {
            self.members[node_index(node)] = Some(members);
        }
    }

    fn started_nodes(&self) -> Vec<(NodeId, Node, Option<Members>)> {
        let started = self.nodes.iter().filter(|(_, node)| node.boots > 0);
        started.map(|(id, node)| (id, node.clone(), self.members[node_index(id)])).collect()
    }
}

/// Adds a row with these nodes for each of the first `count` steps that has none yet.
fn add_rows_up_to(count: usize, steps: &[Step], nodes: &[(NodeId, Node, Option<Members>)], rows: &mut Vec<Row>) {
    for step in steps.iter().take(count).skip(rows.len()) {
        rows.push(Row { step: step.clone(), miss: None, nodes: nodes.to_vec(), violations: Vec::new() });
    }
}

/// Whether a scenario is only a list of large steps, and of others that follow at once.
pub(crate) fn is_row(scenario: &Scenario) -> bool {
    scenario.has_large_steps() && !scenario.faults.walk && scenario.step.iter().all(Step::follows_at_once)
}

impl Row {
    /// Describes the step in plain sentences.
    #[must_use]
    pub fn sentence(&self) -> String {
        let sentence = match self.step.act {
            Act::Large(large) => large.describe(),
            Act::Stall(Syncs::Of(node)) => format!("{node}'s disk stops completing syncs."),
            Act::Complete(Syncs::Of(node)) => format!("{node}'s disk completes its syncs again."),
            Act::Fail(Syncs::Of(node)) => format!("{node}'s next sync fails."),
            Act::Disk(node, Damage::FailWrite) => format!("{node}'s next write fails."),
            Act::Disk(node, Damage::Rot(_)) => format!("A byte on {node}'s disk changes."),
            _ => self.step.sentence(),
        };
        match &self.miss {
            Some(why) => format!("{sentence} ({why}.)"),
            None => sentence,
        }
    }

    /// Returns a line for each of its violations. `!` marks the wrong step, and `✗` its harm.
    pub fn violation_lines(&self) -> impl Iterator<Item = String> {
        self.violations.iter().map(|breach| {
            let mark = if is_step_rule(&breach.property) { '!' } else { '✗' };
            format!("{mark} {}: {breach}", breach.property)
        })
    }

    /// Returns a line for each node.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let logs = Vec::from_iter(self.nodes.iter().map(|(_, node, _)| format_log(node)));
        let width = logs.iter().map(|log| log.chars().count()).max().unwrap_or(0);

        let mut lines = Vec::new();
        for ((id, node, members), log) in self.nodes.iter().zip(&logs) {
            let role = node.role.map_or(node.state.word(), |role| role.word());
            let mut line = format!("S{id}  {role:<13} term {:<2} {log:<width$}", node.term);

            // The first configuration, at index 0, needs no mention.
            if let Some(members) = members.filter(|members| members.index > 0) {
                line += &format_members("voters", members.voters);
                line += &format_members("outgoing", members.outgoing);
                line += &format_members("learners", members.learners);
            }
            lines.push(line.trim_end().to_owned());
        }
        lines
    }
}

fn format_members(label: &str, nodes: NodeSet) -> String {
    let names = Vec::from_iter(nodes.iter().map(|node| Endpoint::Node(node).to_string()));
    if names.is_empty() { String::new() } else { format!("  {label} {}", names.join(" ")) }
}

/// Returns the terms of a node's entries, with the committed ones in brackets.
fn format_log(Node { log, commit, .. }: &Node) -> String {
    let format_terms = |first: u64, last: u64| {
        let terms = Vec::from_iter((first..=last).map(|index| log.term(index)));
        Vec::from_iter(terms.chunk_by(|term, next| term == next).map(format_equal_terms))
    };
    let snapshot_index = log.first() - 1;
    let commit_index = (*commit).min(log.last());

    let mut committed = format_terms(snapshot_index + 1, commit_index);
    if snapshot_index > 0 {
        committed.insert(0, format!("snapshot@{snapshot_index}"));
    }
    let uncommitted = format_terms(commit_index.max(snapshot_index) + 1, log.last());
    format!("[{}] {}", committed.join(" "), uncommitted.join(" "))
}

fn format_equal_terms(terms: &[u64]) -> String {
    match terms.len() {
        count @ ..=REPEATS_MAX => vec![terms[0].to_string(); count].join(" "),
        count => format!("{}×{count}", terms[0]),
    }
}
