//! Sorts the facts into Raft groups, and numbers their nodes.
//!
//! A fact can name its group. Otherwise the cluster file does, unless a process has several nodes. Then the nodes that name each other are one
//! group. If two nodes with the same ID can be different ones, raftbox does not guess: it judges each node of that group alone.

use super::step::{FactStep, Life, lives};
use super::{FactLine, RaftFacts, past, replies, twins};
use crate::quorum::Configuration;
use raftbox_event::{EventNumber, NodeId, SERVERS_MAX, node_index};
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
    /// Set if each node is judged alone. It says what raftbox needs to judge them together.
    pub(super) alone: Option<&'static str>,
    /// The events, in order, in which a user has replaced the state of a node. After that, the rules of Raft need not hold.
    pub(super) overrides: Vec<EventRef>,
}

/// The thing that raftbox needs to judge a group after an override.
pub(super) const NO_OVERRIDE: &str = "a run in which no user replaces the state of a node";

impl<'a> FactGroup<'a> {
    /// Returns the number of an ID, or 0 if no member has it.
    pub(super) fn number(&self, id: &str) -> NodeId {
        self.nodes.get(id).copied().unwrap_or(0)
    }

    /// Returns the configuration with these lists of IDs.
    pub(super) fn configuration(&self, voters: &str, outgoing: &str) -> Configuration {
        let [voters, outgoing] = [voters, outgoing].map(|list| Vec::from_iter(ids(list).map(|id| self.number(id))));
        let mut configuration = Configuration::default();
        configuration.set(&voters, &outgoing, &[]);
        configuration
    }

    /// Returns its steps before the first override.
    pub(super) fn regular_steps(&self) -> &[FactStep<'a>] {
        let end = self.steps.partition_point(|step| self.overrides.first().is_none_or(|first| step.moment < *first));
        &self.steps[..end]
    }

    /// Returns a group for each life that is judged alone. That includes each life that begins after an override.
    pub(super) fn single_lives(&self, has_machines: bool) -> impl Iterator<Item = Self> {
        let mut by_life: BTreeMap<EventRef, Vec<FactStep<'a>>> = BTreeMap::new();
        for step in &self.steps {
            if self.alone.is_some() || self.overrides.first().is_some_and(|first| step.life.began >= *first) {
                by_life.entry(step.life.began).or_default().push(*step);
            }
        }
        by_life.into_iter().map(move |(began, steps)| Self {
            name: self.name,
            label: self.label.clone(),
            // A judge has room for each number. In a large group, that would take quadratic time.
            nodes: if self.nodes.len() > SERVERS_MAX as usize {
                numbers(&steps, has_machines)
            } else {
                self.nodes.clone()
            },
            steps,
            alone: self.alone.or(Some(NO_OVERRIDE)),
            overrides: Vec::from_iter(self.overrides.iter().copied().find(|moment| *moment > began)),
        })
    }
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
        life.last = moment.number();
        match &mut change {
            Change::Role { term, alias, .. } => {
                life.term = *term;
                self.aliases.extend(alias.map(|alias| (alias, life.id)));
            }
            Change::Term { vote: Some(name), .. } | Change::Vote { candidate: name, .. } => {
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
    let mut overrides = Vec::new();
    for line @ &FactLine { moment, machine, boot, .. } in &all.lines {
        let fact = RaftFact::read(&line.text).map_err(|why| (line, why))?;
        let servers = all.servers.as_ref().and_then(|servers| servers.groups.get(node_index(machine)));
        let space = (servers.copied().unwrap_or(0), fact.group_name());
        // The tool that replaces a state runs no node.
        if let Change::Override { is_for_id: false } = fact.change {
            overrides.push((space, fact.node, moment));
            continue;
        }
        let facts = spaces.entry(space).or_default();
        let key = (machine, boot, fact.group, fact.node);
        if let Change::Start(start) = fact.change {
            running.insert(key, facts.lives.len());
            facts.lives.push(Life {
                id: fact.node,
                machine,
                boot,
                began: moment,
                start,
                last: EventNumber::FIRST,
                term: start.term,
            });
        }
        let life = running.get(&key).ok_or_else(|| (line, "the node has not printed `start` since its boot".into()))?;
        facts.add(moment, *life, fact.change);
    }

    let mut groups = Vec::new();
    for ((servers, name), facts) in spaces {
        for steps in facts.groups(name.is_some()) {
            let mut group = group_of(all, name, steps);
            for &((their_servers, their_name), node, moment) in &overrides {
                let names_differ = name.zip(their_name).is_some_and(|(one, other)| one != other);
                if servers == their_servers && !names_differ && group.nodes.contains_key(node) {
                    group.overrides.push(moment);
                }
            }
            group.overrides.sort_unstable();
            groups.push(group);
        }
    }

    if groups.len() > 1 {
        for group in groups.iter_mut().filter(|group| group.name.is_none()) {
            group.label = format!("of node {}", group.nodes.keys().next().unwrap_or(&""));
        }
    }
    Ok(groups)
}

fn group_of<'a>(all: &RaftFacts, name: Option<&'a str>, mut steps: Vec<FactStep<'a>>) -> FactGroup<'a> {
    let has_twins = twins::exist(&steps, name.is_some() && all.servers.is_some());
    let alone = match &all.servers {
        _ if has_twins => Some("an ID of its own to each node: raftbox cannot tell their groups apart"),
        Some(servers) if servers.are_mixed && replies::lack_a_node(&steps) => Some("facts from each member"),
        _ => None,
    };
    replies::add_departures(&mut steps, &all.machines, has_twins);
    FactGroup {
        name,
        label: name.unwrap_or_default().into(),
        nodes: numbers(&steps, all.servers.is_some()),
        alone,
        overrides: past::rescues(&steps),
        steps,
    }
}
