//! Sorts the facts into Raft groups, and numbers their nodes.
//!
//! A *fact* is a printed line that reports one step of a Raft node. [`split`] parses these lines for `RaftFacts`, and
//! assigns each to a *life*: the time of a node from its fact `start` until it stops. Facts name a node by an ID, which
//! is any word, but the judge needs numbers.
//!
//! A fact can name its group. Otherwise the cluster file does, unless a process has several nodes. Then the nodes that
//! name each other are one group:
//!
//! ```text
//! machine 1 starts a and x      a has the voters a,b      first group:  a is number 1, b is number 2
//! machine 2 starts b and y      y votes for x             second group: x is number 1, y is number 2
//! ```
//!
//! If two nodes with the same ID can be different ones (*twins*), raftbox does not guess: it judges each life of that
//! group alone. It does the same after an *override*, which replaces the state of a node.

use super::rescues::{self, Rescue, RescueKind};
use super::step::{FactStep, Life, lives};
use super::{FactLine, RaftFacts, UnreadableFact, past, replies, twins};
use crate::quorum::Configuration;
use raftbox_event::{EventNumber, NodeId, SERVERS_MAX};
use raftbox_observe::EventRef;
use raftbox_observe::facts::{Change, RaftFact, Start, TapLimit, ids};
use std::collections::{BTreeMap, BTreeSet};

/// Tells the user what raftbox needs to judge a group that has had an override.
pub(super) const NO_OVERRIDE: &str = "a run in which no rescue replaces the state of a node";

/// The distance between the numbers of the nodes on one machine.
const NUMBER_STRIDE: NodeId = 10;
/// A node that is only named by others counts as one on this machine, which is no server.
const UNKNOWN_MACHINE: NodeId = 10;

/// The steps of nodes that share a judge.
pub(super) struct FactGroup<'a> {
    /// Its name in the facts.
    pub(super) name: Option<&'a str>,
    /// Its name in the result. If there are several groups, an unnamed one is called after a node.
    pub(super) label: String,
    pub(super) steps: Vec<FactStep<'a>>,
    /// The number of each ID for the judge.
    pub(super) nodes: BTreeMap<&'a str, NodeId>,
    /// Set if each node is judged alone. It tells the user what is missing.
    pub(super) needed_to_judge_together: Option<&'static str>,
    /// The events of the overrides, in order. After the first one, the rules of Raft need not hold.
    pub(super) overrides: Vec<EventRef>,
    /// Describes those overrides, and the first start of a twin.
    pub(super) rescues: Vec<Rescue>,
}

impl<'a> FactGroup<'a> {
    fn new(facts: &RaftFacts, name: Option<&'a str>, mut steps: Vec<FactStep<'a>>) -> Self {
        let is_named_by_cluster = name.is_some() && facts.is_cluster();
        let has_twins = twins::exist(&steps, is_named_by_cluster);
        let has_several_programs = facts.servers.as_ref().is_some_and(|servers| servers.are_mixed);
        let needed_to_judge_together = if has_twins {
            Some("an ID of its own to each node: raftbox cannot tell their groups apart")
        } else if has_several_programs && replies::show_missing_node(&steps) {
            Some("facts from each member")
        } else {
            None
        };

        // No fact reports these overrides, but the log of a restart shows them.
        let forced_starts = past::find_overrides(&steps);
        let mut rescues = Vec::new();
        for life in &forced_starts {
            rescues.push(Rescue { moment: life.began, machine: life.machine, kind: RescueKind::ForcedMembers });
        }
        for life in lives(&steps) {
            let kind = life.tap_limit.map(RescueKind::TapGivesUp);
            rescues.extend(kind.map(|kind| Rescue { moment: life.began, machine: life.machine, kind }));
        }
        rescues.extend(rescues::of_repeated_id(facts, &steps, has_twins));

        // Each reply gets a second step, at the event in which it has left its node.
        replies::add_departures(&mut steps, &facts.machines, has_twins);
        Self {
            name,
            label: name.unwrap_or_default().into(),
            nodes: assign_numbers(&steps, facts.is_cluster()),
            needed_to_judge_together,
            overrides: forced_starts.iter().map(|life| life.began).collect(),
            rescues,
            steps,
        }
    }

    pub(super) fn is_judged_together(&self) -> bool {
        self.needed_to_judge_together.is_none()
    }

    /// Returns the event from which its steps can still turn out to be those of several groups, if its facts name none.
    ///
    /// A second node in one process separates the nodes that do not name each other. And a node that seems to restart
    /// can be the twin of one that starts later.
    pub(super) fn ambiguous_since(&self) -> Option<EventNumber> {
        if self.name.is_some() {
            return None;
        }

        let mut id_sets = UnionFind::default();
        for step in &self.steps {
            for peer in mentioned_ids(&step.change) {
                id_sets.union(step.life.id, peer);
            }
        }
        if BTreeSet::from_iter(self.nodes.keys().map(|id| id_sets.find(id))).len() > 1 {
            return Some(EventNumber::FIRST);
        }

        let mut started_ids = BTreeSet::new();
        lives(&self.steps).find(|life| !started_ids.insert(life.id)).map(|life| life.began.number())
    }

    /// Returns the number of an ID, or 0 if no member has it.
    pub(super) fn node_number(&self, id: &str) -> NodeId {
        self.nodes.get(id).copied().unwrap_or(0)
    }

    /// Returns the configuration with these lists of IDs. `outgoing` is empty unless the configuration is joint.
    pub(super) fn configuration(&self, voters: &str, outgoing: &str) -> Configuration {
        let voters: Vec<NodeId> = ids(voters).map(|id| self.node_number(id)).collect();
        let outgoing: Vec<NodeId> = ids(outgoing).map(|id| self.node_number(id)).collect();
        let mut configuration = Configuration::default();
        configuration.set(&voters, &outgoing, &[]);
        configuration
    }

    pub(super) fn steps_before_override(&self) -> &[FactStep<'a>] {
        let Some(first_override) = self.overrides.first() else { return &self.steps };
        let end = self.steps.partition_point(|step| step.moment < *first_override);
        &self.steps[..end]
    }

    /// Returns a group for each life that is judged alone. That includes each life that begins after an override.
    pub(super) fn lives_judged_alone(&self, is_cluster: bool) -> impl Iterator<Item = Self> {
        let mut steps_by_life: BTreeMap<EventRef, Vec<FactStep<'a>>> = BTreeMap::new();
        for step in &self.steps {
            let began_after_override = self.overrides.first().is_some_and(|first| step.life.began >= *first);
            if !self.is_judged_together() || began_after_override {
                steps_by_life.entry(step.life.began).or_default().push(*step);
            }
        }
        steps_by_life.into_iter().map(move |(began, steps)| self.group_for_life(began, steps, is_cluster))
    }

    fn group_for_life(&self, began: EventRef, steps: Vec<FactStep<'a>>, is_cluster: bool) -> Self {
        // A judge allocates state for each number. With one judge for each life, the numbers of a large group would
        // take quadratic time.
        let is_large = self.nodes.len() > SERVERS_MAX as usize;
        let nodes = if is_large { assign_numbers(&steps, is_cluster) } else { self.nodes.clone() };
        let next_override = self.overrides.iter().copied().find(|moment| *moment > began);
        Self {
            name: self.name,
            label: self.label.clone(),
            nodes,
            steps,
            needed_to_judge_together: self.needed_to_judge_together.or(Some(NO_OVERRIDE)),
            overrides: Vec::from_iter(next_override),
            rescues: Vec::new(),
        }
    }
}

/// The group of a fact, as far as the cluster file and the fact declare it. It can still be several Raft groups.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct DeclaredGroup<'a> {
    /// The number of the group of servers in the cluster file. It is 0 in a test.
    server_group: usize,
    name: Option<&'a str>,
}

/// A fact `override`.
struct ReportedOverride<'a> {
    declared: DeclaredGroup<'a>,
    node: &'a str,
    rescue: Rescue,
}

impl ReportedOverride<'_> {
    /// Whether it concerns a Raft group on the servers of `server_group`. A missing name matches each name.
    fn concerns(&self, server_group: usize, group: &FactGroup<'_>) -> bool {
        let names_differ = group.name.zip(self.declared.name).is_some_and(|(a, b)| a != b);
        server_group == self.declared.server_group && !names_differ && group.nodes.contains_key(self.node)
    }
}

/// A fact whose life is still being read.
struct ParsedFact<'a> {
    moment: EventRef,
    /// The index in [`DeclaredFacts::lives`].
    life_index: usize,
    change: Change<'a>,
}

/// The facts of one [`DeclaredGroup`].
#[derive(Default)]
struct DeclaredFacts<'a> {
    lives: Vec<Life<'a>>,
    facts: Vec<ParsedFact<'a>>,
    /// The IDs by their other names. Some libraries name a candidate by its address.
    aliases: BTreeMap<&'a str, &'a str>,
}

impl<'a> DeclaredFacts<'a> {
    /// Adds the life that begins with the fact `start` in this line, and returns its index.
    fn begin_life(&mut self, line: &FactLine, id: &'a str, start: Start<'a>) -> usize {
        let FactLine { moment, machine, boot, .. } = *line;
        self.lives.push(Life {
            id,
            machine,
            boot,
            began: moment,
            start,
            last_event: EventNumber::FIRST,
            last_term: start.term,
            tap_limit: None,
        });
        self.lives.len() - 1
    }

    /// Adds a fact, and replaces an alias in it by the ID.
    fn add(&mut self, moment: EventRef, life_index: usize, mut change: Change<'a>) {
        let life = &mut self.lives[life_index];
        life.last_event = moment.number();
        match &mut change {
            Change::Role { term, alias, .. } => {
                life.last_term = *term;
                if let Some(alias) = *alias {
                    self.aliases.insert(alias, life.id);
                }
            }
            Change::Term { vote: Some(name), .. } | Change::Vote { candidate: name, .. } => {
                if let Some(id) = self.aliases.get(name) {
                    *name = id;
                }
            }
            _ => {}
        }
        self.facts.push(ParsedFact { moment, life_index, change });
    }

    fn steps(&self) -> impl Iterator<Item = FactStep<'a>> {
        self.facts.iter().map(|fact| FactStep {
            moment: fact.moment,
            life: self.lives[fact.life_index],
            change: fact.change,
            decided: None,
        })
    }

    fn has_process_with_several_nodes(&self) -> bool {
        let mut first_ids = BTreeMap::new();
        self.lives.iter().any(|life| {
            let first_id = *first_ids.entry((life.machine, life.boot)).or_insert(life.id);
            first_id != life.id
        })
    }

    /// Returns the steps of each Raft group.
    fn steps_by_raft_group(&self, declared: DeclaredGroup<'_>) -> Vec<Vec<FactStep<'a>>> {
        if declared.name.is_some() || !self.has_process_with_several_nodes() {
            return vec![self.steps().collect()];
        }

        let mut id_sets = UnionFind::default();
        for fact in &self.facts {
            for peer in mentioned_ids(&fact.change) {
                id_sets.union(self.lives[fact.life_index].id, peer);
            }
        }

        let mut groups: BTreeMap<&str, Vec<FactStep<'a>>> = BTreeMap::new();
        for step in self.steps() {
            groups.entry(id_sets.find(step.life.id)).or_default().push(step);
        }
        groups.into_values().collect()
    }
}

/// Disjoint sets of IDs. The lowest ID stands for its set, and each other one points to a lower one.
#[derive(Default)]
struct UnionFind<'a> {
    parents: BTreeMap<&'a str, &'a str>,
}

impl<'a> UnionFind<'a> {
    fn find(&self, mut id: &'a str) -> &'a str {
        while let Some(parent) = self.parents.get(id) {
            id = parent;
        }
        id
    }

    fn union(&mut self, a: &'a str, b: &'a str) {
        let root_a = self.find(a);
        let root_b = self.find(b);
        if root_a != root_b {
            self.parents.insert(root_a.max(root_b), root_a.min(root_b));
        }
    }
}

/// Returns the members of its group that a fact names.
fn mentioned_ids<'a>(change: &Change<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    // A fact has up to two lists of IDs, with commas between the IDs.
    let lists = match *change {
        Change::Members { voters, outgoing } => [voters, outgoing],
        Change::Append { voters: Some(list), .. }
        | Change::Start(Start { voters: Some(list), .. })
        | Change::Vote { candidate: list, .. }
        | Change::Heard { from: list, .. } => [list, ""],
        _ => ["", ""],
    };
    lists.into_iter().flat_map(ids)
}

/// Numbers the nodes for the judge. In a cluster, the nodes on machine 2 get 2, 12, 22 and so on. In a test, the nodes
/// count from 1.
fn assign_numbers<'a>(steps: &[FactStep<'a>], is_cluster: bool) -> BTreeMap<&'a str, NodeId> {
    let started = lives(steps).map(|life| (life.id, life.machine));
    let mentioned = steps.iter().flat_map(|step| mentioned_ids(&step.change)).map(|id| (id, UNKNOWN_MACHINE));

    let mut numbers = BTreeMap::new();
    let mut last_by_machine: BTreeMap<NodeId, NodeId> = BTreeMap::new();
    let mut node_count = 0;
    for (id, machine) in started.chain(mentioned) {
        if numbers.contains_key(id) {
            continue;
        }
        node_count += 1;
        let number = if is_cluster {
            *last_by_machine.entry(machine).and_modify(|last| *last += NUMBER_STRIDE).or_insert(machine)
        } else {
            node_count
        };
        numbers.insert(id, number);
    }
    numbers
}

/// All facts of a run.
#[derive(Default)]
struct ParsedRun<'a> {
    by_declared_group: BTreeMap<DeclaredGroup<'a>, DeclaredFacts<'a>>,
    overrides: Vec<ReportedOverride<'a>>,
}

fn parse_lines(facts: &RaftFacts) -> Result<ParsedRun<'_>, UnreadableFact<'_>> {
    let mut run = ParsedRun::default();
    let mut current_lives = BTreeMap::new();
    for line in &facts.lines {
        let fact = RaftFact::read(&line.text).map_err(|reason| UnreadableFact { line, reason })?;
        let declared = DeclaredGroup { server_group: facts.server_group(line.machine), name: fact.group_name() };
        let node_in_process = (line.machine, line.boot, fact.group, fact.node);

        // The tool that replaces a state runs no node, so this fact has no life. With `is_for_id`, the fact instead
        // says that a running node's *tap*, the code that prints its facts, stops reporting. A node without
        // a tap cannot claim that.
        if let Change::Override { is_for_id, .. } = fact.change {
            let life_index = current_lives.get(&node_in_process).copied();
            let is_tap =
                life_index.is_some_and(|index: usize| run.by_declared_group[&declared].lives[index].start.is_tap);
            if !is_for_id || !is_tap {
                let rescue = Rescue::reported(line.moment, line.machine, &fact, &line.text);
                run.overrides.push(ReportedOverride { declared, node: fact.node, rescue });
            }
            if !is_for_id {
                continue;
            }
        }

        let declared_facts = run.by_declared_group.entry(declared).or_default();
        if let Change::Start(start) = fact.change {
            current_lives.insert(node_in_process, declared_facts.begin_life(line, fact.node, start));
        }
        let Some(&life_index) = current_lives.get(&node_in_process) else {
            return Err(UnreadableFact { line, reason: "the node has not printed `start` since its boot".into() });
        };
        if let Change::Override { .. } = fact.change {
            declared_facts.lives[life_index].tap_limit = TapLimit::in_fact(&line.text);
        }
        declared_facts.add(line.moment, life_index, fact.change);
    }
    Ok(run)
}

/// Returns the Raft groups of a run, or its first unreadable fact.
pub(super) fn split(facts: &RaftFacts) -> Result<Vec<FactGroup<'_>>, UnreadableFact<'_>> {
    let run = parse_lines(facts)?;

    let mut groups = Vec::new();
    for (declared, declared_facts) in run.by_declared_group {
        for steps in declared_facts.steps_by_raft_group(declared) {
            let mut group = FactGroup::new(facts, declared.name, steps);
            for reported in &run.overrides {
                if reported.concerns(declared.server_group, &group) {
                    group.overrides.push(reported.rescue.moment);
                    group.rescues.push(reported.rescue.clone());
                }
            }
            group.overrides.sort_unstable();
            groups.push(group);
        }
    }

    // The result must tell several groups apart.
    if groups.len() > 1 {
        for group in groups.iter_mut().filter(|group| group.name.is_none()) {
            let lowest_id = group.nodes.keys().next().unwrap_or(&"");
            group.label = format!("of node {lowest_id}");
        }
    }
    Ok(groups)
}
