//! Draws the random tasks for the operator of ordinary servers: changes of the members, replacements and upgrades.
//!
//! The *operator* is a simulated administrator, and performs its tasks in their order. So the three kinds are sorted by
//! time first, and each task is drawn for the members that the earlier ones leave. A task becomes one or more [`Act`]s,
//! the instructions that a scenario can also have. The *standing* of a server is voter, learner, spare or removed.

use super::requests::membership_change;
use super::schedule::{Schedule, heal_all_links, random_index};
use raftbox_event::draw::Draw;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Change, Micros, NodeId, Standing};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::condition::Condition;
use raftbox_scenario::step::{Act, Ask, Target, Task, When};
use raftbox_scenario::{FaultKind, Operator, Replacement, Scenario};

/// The share of the membership changes that begin by isolating the leader.
const ISOLATES_LEADER: Ratio = Ratio { times: 1, of: 3 };
/// The share of the replacements that concern all voters.
const REPLACES_ALL: Ratio = Ratio { times: 1, of: 4 };
/// The share of the replaced voters that are dead before their removal.
const IS_DEAD: Ratio = Ratio { times: 1, of: 3 };

/// A task whose time is drawn, and whose server is not.
struct Occurrence {
    at: Micros,
    kind: FaultKind,
    downtime: Span,
    draw: Draw,
}

impl Schedule<'_> {
    pub(super) fn draw_operator_tasks(&mut self) {
        let mut members = PlannedMembers::new(self.scenario);
        for Occurrence { at, kind, downtime, mut draw } in self.task_occurrences() {
            let acts = match kind {
                FaultKind::Members => members.draw_change(&mut draw),
                FaultKind::Replace => members.draw_replacement(downtime, &mut draw),
                _ => members.draw_upgrade(downtime, &mut draw),
            };
            self.add_fault(kind, &mut |schedule| {
                for act in &acts {
                    schedule.act_at(at, act.clone());
                }
                // A task gets at most one isolation. All its acts name the same server, unless it replaces all voters.
                // The isolation then hits the last replacement.
                if let Some(last_act) = acts.last() {
                    schedule.maybe_isolate_leader(last_act, &mut draw);
                }
            });
        }
    }

    /// Returns the occurrences of all three kinds, in the order of time.
    fn task_occurrences(&self) -> Vec<Occurrence> {
        let faults = &self.scenario.faults;
        let mut tasks = Vec::new();
        if let Some(spec) = &faults.members {
            for (at, draw) in self.occurrences(FaultKind::Members, spec.every) {
                tasks.push(Occurrence { at, kind: FaultKind::Members, downtime: Span(0), draw });
            }
        }
        for (kind, spec) in [(FaultKind::Replace, &faults.replace), (FaultKind::Upgrade, &faults.upgrade)] {
            let Some(spec) = spec else { continue };
            for (at, mut draw) in self.occurrences(kind, spec.every) {
                let downtime = Span(draw.within(spec.lasts.range()));
                tasks.push(Occurrence { at, kind, downtime, draw });
            }
        }
        tasks.shared_sort_by_key(|task| (task.at, task.kind as u64));
        tasks
    }

    /// If the scenario has the fault `leader`, sometimes cuts the leader off when a change starts. The leader then gets
    /// the request, but cannot commit it.
    fn maybe_isolate_leader(&mut self, task: &Act, draw: &mut Draw) {
        let Some(spec) = &self.scenario.faults.leader else { return };
        if self.scenario.faults.is_off(FaultKind::Partition) {
            return;
        }

        // `operated` returns the machines that the act names, here only one.
        let Some(&node) = task.operated().first() else { return };
        let keeps_members =
            matches!(task, Act::Operate(Task::Upgrade(..) | Task::Replace(_, Replacement::NewAddress, _)));
        if keeps_members || !draw.happens(ISOLATES_LEADER) {
            return;
        }

        // In half of the cuts, one follower stays on the leader's side.
        let companions = draw.below(2).try_into().expect("it is small");
        // The membership of a server is "unknown" while the outcome of its change is open.
        let once_change_starts = When::Once(Condition::of_membership(node, "unknown"));
        self.add_step(once_change_starts, Act::Isolate(Target::Leader, companions));
        self.add_step(When::Then(Span(draw.within(spec.lasts.range()))), heal_all_links());
    }
}

/// The members after the tasks so far. Each `draw_` method returns no act if the members allow no such task.
struct PlannedMembers {
    /// The table `[operator]` of the scenario.
    config: Operator,
    min_voters: u32,
    voters: NodeSet,
    learners: NodeSet,
    /// The machines that can get a new server.
    free_machines: NodeSet,
    upgraded: NodeSet,
}

impl PlannedMembers {
    fn new(scenario: &Scenario) -> Self {
        let starting_as = |wanted| -> NodeSet {
            scenario.first_standings().filter(|(_, standing)| *standing == wanted).map(|(node, _)| node).collect()
        };
        let config = scenario.operator.clone().unwrap_or_default();
        let voters = starting_as(Standing::Voter);

        // By default, at least three voters stay, or as many as the cluster starts with if that is fewer. The minimum
        // is also below the number of machines: if each had to be a voter, no server could leave or join. The *main
        // group* has the machines of the one Raft group that the operator manages.
        let all_but_one = scenario.main_group().len().saturating_sub(1);
        let default_min_voters = voters.len().min(all_but_one).clamp(1, 3);
        Self {
            min_voters: config.min_voters.unwrap_or(default_min_voters),
            config,
            voters,
            learners: starting_as(Standing::Learner),
            free_machines: starting_as(Standing::Spare),
            upgraded: NodeSet::EMPTY,
        }
    }

    fn draw_change(&mut self, draw: &mut Draw) -> Vec<Act> {
        let Some((candidates, standing)) = pick(self.possible_changes(), draw) else { return Vec::new() };
        let node = pick(candidates.iter(), draw).expect("there is one");
        self.set_standing(node, standing);

        // The operator sends this request itself. So it ignores the client (1), the key (`""`) and the node to ask
        // (`None`).
        let request = Act::Request(1, Ask::new("", membership_change(&[(node, standing)])), None);
        let retire = Act::Operate(Task::Retire(Target::Node(node)));

        // `Retire` shuts a server down for good, and then removes it if it is still a member. So a server that leaves
        // is removed and then shut down (0), or shut down and then removed (1), or removed and left running.
        match draw.below(4) {
            0 if standing == Standing::Removed => vec![request, retire],
            1 if standing == Standing::Removed => vec![retire],
            _ => vec![request],
        }
    }

    /// Returns each possible kind of change as often as its weight: its candidates, and what one of them becomes.
    fn possible_changes(&self) -> Vec<(NodeSet, Standing)> {
        let can = |change| self.config.can(change);
        let has_no_learner = self.learners.is_empty();
        let has_extra_voter = self.voters.len() > self.min_voters;

        let mut changes = Vec::new();
        for (candidates, standing, weight, is_possible) in [
            (self.free_machines, Standing::Voter, 2, self.can_add_voter()),
            (self.free_machines, Standing::Learner, 2, can(Change::AddLearner) && has_no_learner),
            (self.learners, Standing::Voter, 4, can(Change::Promote)),
            (self.voters, Standing::Learner, 1, can(Change::Demote) && has_no_learner && has_extra_voter),
            (self.voters, Standing::Removed, 3, can(Change::Remove) && has_extra_voter),
            (self.learners, Standing::Removed, 1, self.config.removes_learners()),
        ] {
            if is_possible && !candidates.is_empty() {
                changes.extend(std::iter::repeat_n((candidates, standing), weight));
            }
        }
        changes
    }

    /// Whether a new voter can join now. If `[operator]` has no request `add`, which adds a voter directly, the server
    /// joins as a learner first. There must then be no other learner, because servers such as etcd allow only one.
    fn can_add_voter(&self) -> bool {
        let joins_as_learner = self.config.can(Change::AddLearner) && !self.config.can(Change::Add);
        self.config.adds_voters() && (self.learners.is_empty() || !joins_as_learner)
    }

    fn draw_replacement(&mut self, downtime: Span, draw: &mut Draw) -> Vec<Act> {
        let Some(method) = pick(self.config.replacements().iter().copied(), draw) else { return Vec::new() };
        let replace = |node| Act::Operate(Task::Replace(Target::Node(node), method, downtime));

        // A server that only gets a new address keeps its disk, and stays a member.
        if method == Replacement::NewAddress {
            return Vec::from_iter(pick((self.voters | self.learners).iter(), draw).map(replace));
        }

        let can_replace_voter = self.can_add_voter() && self.voters.len() >= self.min_voters.max(2);
        let mut candidates = if can_replace_voter { self.voters } else { NodeSet::EMPTY };
        if self.config.can(Change::AddLearner) && self.config.removes_learners() {
            candidates = candidates | self.learners;
        }
        let Some(node) = pick(candidates.iter(), draw) else { return Vec::new() };

        let mut acts = Vec::new();
        if can_replace_voter && draw.happens(REPLACES_ALL) {
            // One voter after the other, as in a move to new machines.
            let mut remaining = self.voters;
            while let Some(voter) = pick(remaining.iter(), draw) {
                remaining = remaining - NodeSet::only(voter);
                acts.push(replace(voter));
            }
            self.install(self.voters);
        } else {
            if self.voters.has(node) && draw.happens(IS_DEAD) {
                acts.push(Act::Operate(Task::Retire(Target::Node(node))));
            }
            acts.push(replace(node));
            self.install(NodeSet::only(node));
        }
        acts
    }

    fn draw_upgrade(&mut self, downtime: Span, draw: &mut Draw) -> Vec<Act> {
        let outdated = (self.voters | self.learners) - self.upgraded;
        let Some(node) = pick(outdated.iter(), draw) else { return Vec::new() };
        self.upgraded = self.upgraded | NodeSet::only(node);
        vec![Act::Operate(Task::Upgrade(Target::Node(node), downtime))]
    }

    /// Makes a server a voter or a learner, or removes it.
    fn set_standing(&mut self, node: NodeId, standing: Standing) {
        let machine = NodeSet::only(node);
        self.install(self.free_machines & machine);

        self.voters = self.voters - machine;
        self.learners = self.learners - machine;
        self.free_machines = self.free_machines - machine;
        match standing {
            Standing::Voter => self.voters = self.voters | machine,
            Standing::Learner => self.learners = self.learners | machine,
            Standing::Removed if self.config.reuses_machines() => self.free_machines = self.free_machines | machine,
            _ => {}
        }
    }

    /// Records new servers on these machines. Once any server is upgraded, new ones start with the upgraded program.
    fn install(&mut self, machines: NodeSet) {
        if !self.upgraded.is_empty() {
            self.upgraded = self.upgraded | machines;
        }
    }
}

fn pick<T: Copy>(choices: impl IntoIterator<Item = T>, draw: &mut Draw) -> Option<T> {
    let choices = Vec::from_iter(choices);
    choices.get(random_index(draw, choices.len())).copied()
}
