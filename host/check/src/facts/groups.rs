//! Sorts the facts into Raft groups, and numbers their nodes.
//!
//! A fact can name its group. Otherwise the cluster file does, unless a process has several nodes. Then the nodes that name each other are one
//! group. If two nodes with the same ID can be different ones, raftbox does not guess: it judges each node of that group alone.

use super::step::{FactStep, Life};
use super::{FactLine, RaftFacts, replies};
use raftbox_event::{NodeId, place_of};
use raftbox_observe::EventRef;
use raftbox_observe::facts::{Change, RaftFact, Start, ids};
use std::collections::BTreeMap;

/// The steps of nodes that share a judge.
pub(super) struct FactGroup<'a> {
    pub(super) name: Option<&'a str>,
    /// Its name in the evidence. Without a name of its own, one of several groups has that of a node.
    pub(super) label: String,
    pub(super) steps: Vec<FactStep<'a>>,
    /// The number of each ID for the judge.
    pub(super) nodes: BTreeMap<&'a str, NodeId>,
    /// Set if this is one node of a larger group, and is judged alone. It says what raftbox needs to judge them together.
    pub(super) alone: Option<&'static str>,
}

/// The number of a group of servers in the cluster file, and the name of a group in their facts.
type Space<'a> = (usize, Option<&'a str>);

/// The facts of one [`Space`], which can be several Raft groups.
#[derive(Default)]
struct SpaceFacts<'a> {
    lives: Vec<Life<'a>>,
    /// Each has the position of its life in `lives`.
    facts: Vec<(EventRef, usize, Change<'a>)>,
    /// The IDs by their other names. Some libraries name a candidate by its address.
    aliases: BTreeMap<&'a str, &'a str>,
}

impl<'a> SpaceFacts<'a> {
    fn add(&mut self, moment: EventRef, place: usize, mut change: Change<'a>) {
        let life = &mut self.lives[place];
        life.last = moment.event;
        match &mut change {
            Change::Role { term, alias, .. } => {
                life.term = *term;
                self.aliases.extend(alias.map(|alias| (alias, life.id)));
            }
            Change::Term { vote: name, .. } | Change::Vote { candidate: name, .. } => {
                *name = self.aliases.get(name).copied().unwrap_or(name);
            }
            _ => {}
        }
        self.facts.push((moment, place, change));
    }

    /// Returns the steps of each group.
    fn groups(&self, is_named: bool) -> Vec<Vec<FactStep<'a>>> {
        let step = |&(moment, life, change): &(_, usize, _)| FactStep {
            moment,
            life: self.lives[life],
            change,
            decided: None,
        };
        let mut processes = BTreeMap::new();
        let shares = |life: &Life<'a>| *processes.entry((life.machine, life.boot)).or_insert(life.id) != life.id;
        if is_named || !self.lives.iter().any(shares) {
            return vec![self.facts.iter().map(step).collect()];
        }
        // A union-find: each ID points to a lower one of its group, up to the first.
        let mut parents = BTreeMap::new();
        let first = |parents: &BTreeMap<&'a str, &'a str>, id| {
            std::iter::successors(Some(id), |id| parents.get(id).copied()).last().unwrap_or(id)
        };
        for (_, life, change) in &self.facts {
            for other in named(change) {
                let [one, other] = [self.lives[*life].id, other].map(|id| first(&parents, id));
                if one != other {
                    parents.insert(one.max(other), one.min(other));
                }
            }
        }
        let mut groups: BTreeMap<&str, Vec<FactStep<'a>>> = BTreeMap::new();
        for step in self.facts.iter().map(step) {
            groups.entry(first(&parents, step.life.id)).or_default().push(step);
        }
        groups.into_values().collect()
    }
}

/// Returns the members of its group that a fact names.
fn named<'a>(change: &Change<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    let lists = match *change {
        Change::Members { voters, outgoing } => [voters, outgoing],
        Change::Append { voters: Some(one), .. }
        | Change::Start(Start { voters: Some(one), .. })
        | Change::Vote { candidate: one, .. }
        | Change::Heard { from: one, .. } => [one, ""],
        _ => ["", ""],
    };
    lists.into_iter().flat_map(ids)
}

fn lives<'a>(steps: &[FactStep<'a>]) -> impl Iterator<Item = Life<'a>> {
    steps.iter().filter(|step| matches!(step.change, Change::Start(_))).map(|step| step.life)
}

/// Whether two lives with one ID can belong to different nodes: they overlap, or one process starts the second with less than the first had.
fn has_twins(steps: &[FactStep<'_>]) -> bool {
    let mut last = BTreeMap::new();
    lives(steps).any(|life| {
        last.insert(life.id, life).is_some_and(|before| {
            let is_same_process = (before.machine, before.boot) == (life.machine, life.boot);
            before.last > life.began.event || is_same_process && life.start.term < before.term
        })
    })
}

/// Numbers the nodes for the judge. For example, the nodes on machine 2 get 2, 12, 22 and so on. In a test, the nodes count from 1.
fn numbers<'a>(steps: &[FactStep<'a>], has_machines: bool) -> BTreeMap<&'a str, NodeId> {
    let started = lives(steps).map(|life| (life.id, has_machines.then_some(life.machine)));
    let others = steps.iter().flat_map(|step| named(&step.change)).map(|id| (id, None));
    let (mut nodes, mut counts) = (BTreeMap::new(), BTreeMap::<_, NodeId>::new());
    for (id, machine) in started.chain(others) {
        nodes.entry(id).or_insert_with(|| {
            let count = counts.entry(machine).or_default();
            *count += 1;
            // A node that is only named by others counts as one on machine 10, which does not exist.
            if has_machines { machine.unwrap_or(10) + 10 * (*count - 1) } else { *count }
        });
    }
    nodes
}

/// Returns the groups of a run, or its first wrong line with the reason.
pub(super) fn split(all: &RaftFacts) -> Result<Vec<FactGroup<'_>>, (&FactLine, String)> {
    let (mut spaces, mut running) = (BTreeMap::<Space<'_>, SpaceFacts<'_>>::new(), BTreeMap::new());
    for line @ &FactLine { moment, machine, boot, .. } in &all.lines {
        let fact = RaftFact::read(&line.text).map_err(|why| (line, why))?;
        let servers = all.servers.as_ref().and_then(|servers| servers.groups.get(place_of(machine)));
        let facts = spaces.entry((servers.copied().unwrap_or(0), fact.group_name())).or_default();
        let key = (machine, boot, fact.group, fact.node);
        if let Change::Start(start) = fact.change {
            running.insert(key, facts.lives.len());
            facts.lives.push(Life { id: fact.node, machine, boot, began: moment, start, last: 0, term: start.term });
        }
        let life = running.get(&key).ok_or_else(|| (line, "the node has not printed `start` since its boot".into()))?;
        facts.add(moment, *life, fact.change);
    }
    let mut groups = Vec::new();
    for ((_, name), facts) in spaces {
        for steps in facts.groups(name.is_some()) {
            let nodes = numbers(&steps, all.servers.is_some());
            let alone = match &all.servers {
                _ if has_twins(&steps) => Some("an ID of its own to each node: raftbox cannot tell their groups apart"),
                Some(servers) if servers.are_mixed && replies::lack_a_node(&steps) => Some("facts from each member"),
                _ => None,
            };
            let mut parts: BTreeMap<_, Vec<FactStep<'_>>> = BTreeMap::new();
            for step in steps {
                let life = if alone.is_some() { Some(step.life.began) } else { None };
                parts.entry(life).or_default().push(step);
            }
            for mut steps in parts.into_values() {
                replies::add_departures(&mut steps, &all.machines);
                groups.push(FactGroup {
                    name,
                    label: name.unwrap_or_default().into(),
                    steps,
                    nodes: nodes.clone(),
                    alone,
                });
            }
        }
    }
    Ok(groups)
}
