//! Random tasks for the operator of programs: changes of the members, replacements and upgrades.
//!
//! The operator performs its tasks in their order. So each is drawn for the members that the earlier ones leave.

use super::{FaultKind, Schedule};
use raftbox_event::draw::Draw;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Change, NodeId, Standing};
use raftbox_observe::members::NodeSet;
use raftbox_scenario::fact::Fact;
use raftbox_scenario::step::{Act, Ask, Question, Step, Target, Task, When};
use raftbox_scenario::{Operator, Replacement, Scenario};

/// The share of the membership changes that begin by isolating the leader.
const CUT_IN_CHANGE: Ratio = Ratio { times: 1, of: 3 };

/// The share of the replacements that concern all voters.
const REPLACES_ALL: Ratio = Ratio { times: 1, of: 4 };

/// The members after the tasks so far.
struct Members {
    table: Operator,
    voters: NodeSet,
    learners: NodeSet,
    others: NodeSet,
    upgraded: NodeSet,
    min_voters: u32,
}

fn pick<T: Copy>(all: impl IntoIterator<Item = T>, draw: &mut Draw) -> Option<T> {
    let all = Vec::from_iter(all);
    all.get(usize::try_from(draw.below(all.len() as u64)).expect("there are few")).copied()
}

fn request(node: NodeId, standing: Standing) -> Act {
    let those = |wanted| Vec::from_iter((standing == wanted).then_some(node));
    let [voters, learners, gone] = [Standing::Voter, Standing::Learner, Standing::Removed].map(those);
    Act::Request(1, Ask::new("", Question::Members { voters, learners, gone }), None)
}

impl Members {
    fn new(scenario: &Scenario) -> Self {
        let table = scenario.operator.clone().unwrap_or_default();
        let those = |wanted| scenario.first_standings().filter(|(_, is)| *is == wanted).map(|(node, _)| node).collect();
        let [voters, learners, others]: [NodeSet; 3] = [Standing::Voter, Standing::Learner, Standing::Spare].map(those);
        let usual = 3.min(voters.len()).min(scenario.main_group().len().saturating_sub(1)).max(1);
        Self {
            min_voters: table.min_voters.unwrap_or(usual),
            table,
            voters,
            learners,
            others,
            upgraded: NodeSet::EMPTY,
        }
    }

    /// Records new servers on these machines. Once any server is upgraded, new ones start with the upgraded program.
    fn install(&mut self, nodes: NodeSet) {
        if !self.upgraded.is_empty() {
            self.upgraded = self.upgraded | nodes;
        }
    }

    /// Makes a server a voter or a learner, or removes it.
    fn place(&mut self, node: NodeId, standing: Standing) {
        let one = NodeSet::only(node);
        self.install(self.others & one);
        let all = [
            (&mut self.voters, Standing::Voter),
            (&mut self.learners, Standing::Learner),
            (&mut self.others, Standing::Removed),
        ];
        all.into_iter().for_each(|(set, own)| *set = if own == standing { *set | one } else { *set - one });
        if !self.table.reuses_machines() {
            self.others = self.others - one;
        }
    }

    /// Whether a voter can be added. Without `add` it joins as a learner first, and servers such as etcd allow only one learner.
    fn has_room_for_voter(&self) -> bool {
        self.table.adds_voters()
            && (self.learners.is_empty() || !self.table.can(Change::AddLearner) || self.table.can(Change::Add))
    }

    fn change(&mut self, draw: &mut Draw) -> Vec<Act> {
        let (can, has_no_learner) = (|change| self.table.can(change), self.learners.is_empty());
        let has_spare_voter = self.voters.len() > self.min_voters;
        let choices = [
            (self.has_room_for_voter(), 2, self.others, Standing::Voter),
            (can(Change::AddLearner) && has_no_learner, 2, self.others, Standing::Learner),
            (can(Change::Promote), 4, self.learners, Standing::Voter),
            (can(Change::Demote) && has_no_learner && has_spare_voter, 1, self.voters, Standing::Learner),
            (can(Change::Remove) && has_spare_voter, 3, self.voters, Standing::Removed),
            (self.table.removes_learners(), 1, self.learners, Standing::Removed),
        ];
        let possible = choices.into_iter().filter(|(is_possible, _, nodes, _)| *is_possible && !nodes.is_empty());
        let weighted = possible.flat_map(|(_, weight, nodes, standing)| std::iter::repeat_n((nodes, standing), weight));
        let Some((nodes, standing)) = pick(weighted, draw) else { return Vec::new() };
        let node = pick(nodes.iter(), draw).expect("there is one");
        self.place(node, standing);
        let retire = Act::Operate(Task::Retire(Target::Node(node)));
        // A removed server keeps running, or is shut down after its removal, or before.
        match draw.below(4) {
            0 if standing == Standing::Removed => vec![request(node, standing), retire],
            1 if standing == Standing::Removed => vec![retire],
            _ => vec![request(node, standing)],
        }
    }

    fn replace(&mut self, lasts: Span, draw: &mut Draw) -> Vec<Act> {
        let Some(how) = pick(self.table.replacements().iter().copied(), draw) else { return Vec::new() };
        let keeps_disk = how == Replacement::NewAddress;
        let has_voters = keeps_disk || self.has_room_for_voter() && self.voters.len() >= self.min_voters.max(2);
        let has_learners = keeps_disk || self.table.can(Change::AddLearner) && self.table.removes_learners();
        let those = |is_possible, nodes| if is_possible { nodes } else { NodeSet::EMPTY };
        let Some(node) = pick((those(has_voters, self.voters) | those(has_learners, self.learners)).iter(), draw)
        else {
            return Vec::new();
        };
        if !keeps_disk && has_voters && draw.happens(REPLACES_ALL) {
            return self.replace_all(how, lasts, draw);
        }
        if !keeps_disk {
            self.install(NodeSet::only(node));
        }
        // Often a server is replaced because it is dead.
        let is_dead = !keeps_disk && self.voters.has(node) && draw.below(3) == 0;
        let tasks = is_dead.then_some(Task::Retire(Target::Node(node))).into_iter();
        tasks.chain([Task::Replace(Target::Node(node), how, lasts)]).map(Act::Operate).collect()
    }

    /// Replaces one voter after the other, as a move to new machines does.
    fn replace_all(&mut self, how: Replacement, lasts: Span, draw: &mut Draw) -> Vec<Act> {
        let (mut rest, mut all) = (self.voters, Vec::new());
        while let Some(node) = pick(rest.iter(), draw) {
            rest = rest - NodeSet::only(node);
            all.push(Act::Operate(Task::Replace(Target::Node(node), how, lasts)));
        }
        self.install(self.voters);
        all
    }

    fn upgrade(&mut self, lasts: Span, draw: &mut Draw) -> Vec<Act> {
        let next = pick(((self.voters | self.learners) - self.upgraded).iter(), draw);
        self.upgraded = self.upgraded | next.into_iter().collect();
        Vec::from_iter(next.map(|node| Act::Operate(Task::Upgrade(Target::Node(node), lasts))))
    }
}

impl Schedule<'_> {
    pub(super) fn changes(&mut self) {
        let faults = &self.scenario.faults;
        let kinds = [
            faults.members.as_ref().map(|fault| (FaultKind::Members, fault.every, None)),
            faults.replace.as_ref().map(|fault| (FaultKind::Replace, fault.every, Some(fault.lasts))),
            faults.upgrade.as_ref().map(|fault| (FaultKind::Upgrade, fault.every, Some(fault.lasts))),
        ];
        let mut all = Vec::new();
        for (kind, every, lasts) in kinds.into_iter().flatten() {
            all.extend(self.occurrences(kind, every).into_iter().map(|(at, draw)| (at, kind, lasts, draw)));
        }
        all.shared_sort_by_key(|(at, kind, ..)| (*at, *kind as u64));
        let mut members = Members::new(self.scenario);
        for (at, kind, lasts, mut draw) in all {
            let lasts = Span(lasts.map_or(0, |lasts| draw.within(lasts.range())));
            let acts = match kind {
                FaultKind::Members => members.change(&mut draw),
                FaultKind::Replace => members.replace(lasts, &mut draw),
                _ => members.upgrade(lasts, &mut draw),
            };
            let cut = acts.last().and_then(|act| self.cut_in_change(act, &mut draw));
            self.add(kind, &mut |schedule| {
                acts.iter().for_each(|act| schedule.step(at, act.clone()));
                schedule.steps.extend(cut.iter().flatten().cloned());
            });
        }
    }

    /// With the fault `leader`, some changes cut the leader off at their start. It gets the request, and cannot commit it.
    fn cut_in_change(&self, act: &Act, draw: &mut Draw) -> Option<[Step; 2]> {
        let keeps_members =
            matches!(act, Act::Operate(Task::Upgrade(..) | Task::Replace(_, Replacement::NewAddress, _)));
        let node = *act.operated().first().filter(|_| !keeps_members)?;
        let lasts = self.scenario.faults.leader.as_ref().filter(|_| draw.happens(CUT_IN_CHANGE))?.lasts;
        // In half of the cuts, one follower stays on the leader's side.
        let cut = Act::Isolate(Target::Leader, draw.below(2).try_into().expect("it is small"));
        Some([
            Step { when: When::Once(Fact::of_membership(node, "unknown")), act: cut },
            Step { when: When::Then(Span(draw.within(lasts.range()))), act: Act::Heal(Vec::new(), Vec::new()) },
        ])
    }
}
