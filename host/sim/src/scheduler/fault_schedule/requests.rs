//! Random administrative requests of clients: leadership transfers, membership changes and snapshots.

use super::{FaultKind, Schedule};
use crate::scheduler::healed_majority::replaced_member;
use raftbox_event::draw::Draw;
use raftbox_event::units::Ratio;
use raftbox_event::units::Span;
use raftbox_event::{ClientId, Micros, NodeId};
use raftbox_scenario::Scenario;
use raftbox_scenario::fact::Fact;
use raftbox_scenario::step::{Act, Ask, Damage, Question, Step, Target, When};
use std::collections::BTreeSet;

impl Schedule<'_> {
    pub(super) fn requests(&mut self) {
        let faults = &self.scenario.faults;
        if let Some(transfer) = &faults.transfer {
            self.recur(FaultKind::Transfer, transfer.every, |schedule, at, draw| {
                let to = schedule.number(draw);
                let act = ask(schedule.scenario, draw, Question::Transfer(to), None);
                schedule.step(at, act);
            });
        }
        if let Some(members) = &faults.members {
            self.recur(FaultKind::Members, members.every, |schedule, at, draw| {
                let (mut voters, mut learners, mut gone) = (Vec::new(), Vec::new(), Vec::new());
                let [one, other] = [schedule.number(draw), schedule.number(draw)];
                for node in BTreeSet::from([one, other]) {
                    match draw.below(4) {
                        0 => learners.push(node),
                        1 => gone.push(node),
                        _ => voters.push(node),
                    }
                }
                let act = ask(schedule.scenario, draw, Question::Members { voters, learners, gone }, None);
                schedule.step(at, act);
            });
        }
        if let Some(compact) = &faults.compact {
            self.recur(FaultKind::Compact, compact.every, |schedule, at, draw| {
                let node = schedule.node(draw);
                let act = ask(schedule.scenario, draw, Question::Compact, Some(node));
                schedule.step(at, act);
            });
        }
        self.replace();
    }

    /// Repeatedly removes one member, crashes it, wipes its disk and adds it again. Each step waits for the one before. The disk may
    /// only be wiped once the removal is committed, or committed entries lose a copy.
    fn replace(&mut self) {
        let Some(replace) = &self.scenario.faults.replace else { return };
        let Some(node) = replaced_member(self.scenario, self.seed) else { return };
        let target = Target::Node(node);
        let is = |what: &str| When::Once(Fact::of_membership(node, what));
        let mut before: Option<Micros> = None;
        self.recur(FaultKind::Replace, replace.every, |schedule, at, draw| {
            let first = before.replace(at).map_or(When::At(Span(at)), |before| When::Then(Span(at - before)));
            let lasts = Span(draw.within(replace.lasts.range()));
            let mut then = |when, act| schedule.steps.push(Step { when, act });
            then(first, ask(schedule.scenario, draw, members(&[], &[], &[node]), None));
            then(is("none"), Act::Crash(target, None));
            then(When::Then(Span(0)), Act::Disk(target, Damage::Wipe));
            then(When::Then(lasts), Act::Restart(target, None));
            let mut joins = When::Then(Span(0));
            if draw.happens(Ratio { times: 1, of: 2 }) {
                then(joins, ask(schedule.scenario, draw, members(&[], &[node], &[]), None));
                joins = is("learner");
            }
            then(joins, ask(schedule.scenario, draw, members(&[node], &[], &[]), None));
            // The new disk holds little data so far.
            then(is("voter"), ask(schedule.scenario, draw, Question::Compact, Some(target)));
        });
    }
}

/// A random client sends this request to `node`, or to any node if that is `None`.
fn ask(scenario: &Scenario, draw: &mut Draw, what: Question, node: Option<Target>) -> Act {
    let client = 1 + ClientId::try_from(draw.below(u64::from(scenario.clients.count))).expect("there are few clients");
    Act::Request(client, Ask::new("", what), node)
}

/// A membership change that makes voters, makes learners, and removes the nodes in `gone`.
fn members(voters: &[NodeId], learners: &[NodeId], gone: &[NodeId]) -> Question {
    Question::Members { voters: voters.to_vec(), learners: learners.to_vec(), gone: gone.to_vec() }
}
