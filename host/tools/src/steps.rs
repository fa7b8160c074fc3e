//! Runs a list of large steps, and describes each step with the nodes' logs after it. `raftbox shrink` prints that.

use raftbox_check::{Breach, Ruling, is_step_rule};
use raftbox_event::trace::Keep;
use raftbox_event::{Endpoint, NodeId, node_index};
use raftbox_observe::members::{Members, NodeSet};
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Damage, Step, Syncs};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::script::Origin;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::fmt::Write as _;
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
    /// In a run that goes on from a wrong step to its harm, those of the two that happen in this step.
    pub violations: Vec<Breach>,
}

/// Continues a run after its wrong step. Returns the *harm*: the first violation of any other kind within the large steps.
pub(crate) fn run_to_harm<E: Engine<Turn>>(simulation: &mut Simulation<E>) -> Result<Option<Breach>, Abort> {
    simulation.await_harm();
    while simulation.step_in_chain().is_some() {
        let record = simulation.record();
        if let Some(harm) = record.checkers.first_breach() {
            // Only a ruling has the caveats.
            let rulings = record.rulings();
            return Ok(rulings
                .iter()
                .filter_map(Ruling::breach)
                .find(|breach| breach.property == harm.property)
                .cloned());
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
    let (scenario, mut rows) = (&header.plan.scenario, Vec::<Row>::new());
    let mut coming = wrong_step_and_harm(Rc::clone(&engine), header)?.into_iter().flatten().peekable();
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;
    if coming.peek().is_some() {
        simulation.await_harm();
    }

    let mut violations_by_step = Vec::new();
    let (mut noted, mut members) = (Nodes::new(scenario.nodes), vec![None; scenario.nodes as usize]);
    loop {
        let started = |noted: &Nodes, members: &[Option<Members>]| {
            let started = noted.iter().filter(|(_, node)| node.boots > 0);
            Vec::from_iter(started.map(|(id, node)| (id, node.clone(), members[node_index(id)])))
        };
        let before = started(&noted, &members);
        let goes_on = simulation.step(|observed| {
            noted.observe(observed);
            Members::noted(observed).into_iter().for_each(|(node, own)| members[node_index(node)] = Some(own));
        })?;
        // The first event of a step shows that the earlier ones have ended.
        let ended = simulation.step_in_chain().filter(|_| goes_on).unwrap_or(scenario.step.len());
        let mut add = |count: usize, nodes: Vec<_>| {
            let steps = scenario.step.iter().take(count).skip(rows.len());
            rows.extend(Vec::from_iter(steps.map(|step| Row {
                step: step.clone(),
                miss: None,
                nodes: nodes.clone(),
                violations: Vec::new(),
            })));
        };
        add(ended, before);
        while let Some(violation) = coming.next_if(|next| next.event.get() < simulation.record().trace.events()) {
            violations_by_step.push((ended, violation));
        }
        let is_violated = simulation.record().checkers.first_breach().is_some();
        if is_violated {
            add(ended + 1, started(&noted, &members));
        }
        if is_violated || ended == scenario.step.len() {
            break;
        }
    }

    for (index, violation) in violations_by_step {
        if let Some(row) = rows.get_mut(index) {
            row.violations.push(violation);
        }
    }
    for miss in simulation.misses().iter().filter(|miss| miss.origin == Origin::Scenario) {
        rows.get_mut(miss.place).into_iter().for_each(|row| row.miss = Some(miss.why.clone()));
    }
    Ok(rows)
}

/// Whether a scenario is only a row of large steps, and of others that follow at once.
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
        self.miss.as_ref().map_or_else(|| sentence.clone(), |why| format!("{sentence} ({why}.)"))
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
        let logs = Vec::from_iter(self.nodes.iter().map(|(_, node, _)| log(node)));
        let width = logs.iter().map(|log| log.chars().count()).max().unwrap_or(0);
        let line = |((id, node, members), log): (&(NodeId, Node, Option<Members>), &String)| {
            let role = node.role.map_or(node.state.word(), |role| role.word());
            let mut line = format!("S{id}  {role:<13} term {:<2} {log:<width$}", node.term);
            if let Some(Members { voters, outgoing, learners, .. }) = members.filter(|members| members.index > 0) {
                for (word, nodes) in [("voters", voters), ("outgoing", outgoing), ("learners", learners)] {
                    write!(line, "{}", listed(word, nodes)).expect("a string takes everything");
                }
            }
            line.trim_end().to_owned()
        };
        self.nodes.iter().zip(&logs).map(line).collect()
    }
}

fn listed(word: &str, nodes: NodeSet) -> String {
    let names = Vec::from_iter(nodes.iter().map(|node| Endpoint::Node(node).to_string()));
    if names.is_empty() { String::new() } else { format!("  {word} {}", names.join(" ")) }
}

/// Returns the terms of a node's entries.
fn log(Node { log, commit, .. }: &Node) -> String {
    let terms = |first: u64, last: u64| {
        let terms = Vec::from_iter((first..=last).map(|index| log.term(index)));
        let word = |run: &[u64]| match run.len() {
            ..=REPEATS_MAX => vec![run[0].to_string(); run.len()].join(" "),
            count => format!("{}×{count}", run[0]),
        };
        Vec::from_iter(terms.chunk_by(|one, next| one == next).map(word))
    };
    let (base, commit) = (log.first() - 1, (*commit).min(log.last()));
    let snapshot = (base > 0).then(|| format!("snapshot@{base}"));
    let committed = Vec::from_iter(snapshot.into_iter().chain(terms(base + 1, commit))).join(" ");
    format!("[{committed}] {}", terms(commit.max(base) + 1, log.last()).join(" "))
}
