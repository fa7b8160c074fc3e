//! Draws the administrative requests that clients send to *guests*, the Raft nodes written for raftbox: leadership
//! transfers, membership changes, snapshots, and the replacement of a member.
//!
//! Each method reads the settings of its kind from the scenario, and adds the steps of each occurrence to the schedule.

use super::schedule::{HALF, Schedule};
use crate::scheduler::healed_majority::replaced_member;
use raftbox_event::draw::Draw;
use raftbox_event::units::Span;
use raftbox_event::{ClientId, Micros, NodeId, Standing};
use raftbox_scenario::FaultKind;
use raftbox_scenario::condition::Condition;
use raftbox_scenario::step::{Act, Ask, Damage, Question, Target, When};
use std::collections::BTreeSet;

/// A step follows the previous one without a wait.
const AT_ONCE: When = When::Then(Span(0));

impl Schedule<'_> {
    pub(super) fn draw_requests(&mut self) {
        self.draw_transfers();
        self.draw_membership_changes();
        self.draw_snapshots();
        self.draw_replacements();
    }

    fn draw_transfers(&mut self) {
        let Some(spec) = &self.scenario.faults.transfer else { return };
        self.recur(FaultKind::Transfer, spec.every, |schedule, at, draw| {
            let successor = schedule.random_node(draw);
            schedule.add_request(When::At(Span(at)), Question::Transfer(successor), None, draw);
        });
    }

    /// One or two nodes become voters or learners, or are removed.
    fn draw_membership_changes(&mut self) {
        let Some(spec) = &self.scenario.faults.members else { return };
        self.recur(FaultKind::Members, spec.every, |schedule, at, draw| {
            let mut changes = Vec::new();
            for node in BTreeSet::from([schedule.random_node(draw), schedule.random_node(draw)]) {
                let standing = match draw.below(4) {
                    0 => Standing::Learner,
                    1 => Standing::Removed,
                    _ => Standing::Voter,
                };
                changes.push((node, standing));
            }
            schedule.add_request(When::At(Span(at)), membership_change(&changes), None, draw);
        });
    }

    fn draw_snapshots(&mut self) {
        let Some(spec) = &self.scenario.faults.compact else { return };
        self.recur(FaultKind::Compact, spec.every, |schedule, at, draw| {
            let node = schedule.random_target(draw);
            schedule.add_request(When::At(Span(at)), Question::Compact, Some(node), draw);
        });
    }

    /// Always the same member is replaced. So each replacement waits for the previous one, instead of a fixed time.
    fn draw_replacements(&mut self) {
        let Some(spec) = &self.scenario.faults.replace else { return };
        let Some(node) = replaced_member(self.scenario, self.seed) else { return };
        let mut previous_at: Option<Micros> = None;
        self.recur(FaultKind::Replace, spec.every, |schedule, at, draw| {
            let start = match previous_at {
                Some(previous_at) => When::Then(Span(at - previous_at)),
                None => When::At(Span(at)),
            };
            previous_at = Some(at);
            let downtime = Span(draw.within(spec.lasts.range()));
            schedule.add_replacement(node, start, downtime, draw);
        });
    }

    /// Removes a member, crashes it, wipes its disk and adds it again. Each step waits for the one before.
    fn add_replacement(&mut self, node: NodeId, start: When, downtime: Span, draw: &mut Draw) {
        let target = Target::Node(node);
        let make = |standing| membership_change(&[(node, standing)]);
        let once_membership_is = |membership: &str| When::Once(Condition::of_membership(node, membership));

        // The disk may only be wiped once the removal is committed, or committed entries lose a copy.
        self.add_request(start, make(Standing::Removed), None, draw);
        self.add_step(once_membership_is("none"), Act::Crash(target, None));
        self.add_step(AT_ONCE, Act::Disk(target, Damage::Wipe));
        self.add_step(When::Then(downtime), Act::Restart(target, None));

        if draw.happens(HALF) {
            self.add_request(AT_ONCE, make(Standing::Learner), None, draw);
            self.add_request(once_membership_is("learner"), make(Standing::Voter), None, draw);
        } else {
            self.add_request(AT_ONCE, make(Standing::Voter), None, draw);
        }

        // The node takes a snapshot while its new disk holds little data.
        self.add_request(once_membership_is("voter"), Question::Compact, Some(target), draw);
    }

    /// Makes a random client send a request. Without a `node`, the client looks for the leader.
    fn add_request(&mut self, when: When, request: Question, node: Option<Target>, draw: &mut Draw) {
        let index = draw.below(u64::from(self.scenario.clients.count));
        let client = 1 + ClientId::try_from(index).expect("there are few clients");
        self.add_step(when, Act::Request(client, Ask::new("", request), node));
    }
}

/// Returns the request that makes each of these nodes a voter or a learner, or removes it.
pub(super) fn membership_change(changes: &[(NodeId, Standing)]) -> Question {
    let nodes = |wanted| changes.iter().filter(|(_, standing)| *standing == wanted).map(|(node, _)| *node).collect();
    Question::Members {
        voters: nodes(Standing::Voter),
        learners: nodes(Standing::Learner),
        gone: nodes(Standing::Removed),
    }
}
