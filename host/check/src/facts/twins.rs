//! Handles *twins*: nodes of different Raft groups with the same ID, whose facts name no group.
//!
//! raftbox cannot tell which life continues which after a restart. So it reports only what is wrong for each possible choice.

use super::RaftFacts;
use super::step::{FactStep, lives};
use crate::{Breach, Clue, durable_state_monotonic};
use raftbox_abi::note::Role;
use raftbox_event::EventNumber;
use raftbox_observe::facts::Change;
use std::collections::BTreeMap;

/// Whether two lives with one ID can belong to different nodes: they overlap, or one process starts the second with less than the first had.
///
/// The latter is no sign if the servers of a cluster name their group. A test can use that name for one cluster after the other.
pub(super) fn exist(steps: &[FactStep<'_>], is_one_group: bool) -> bool {
    let mut last = BTreeMap::new();
    lives(steps).any(|life| {
        last.insert(life.id, life).is_some_and(|before| {
            let is_same_process = (before.machine, before.boot) == (life.machine, life.boot);
            before.last > life.began.number() || !is_one_group && is_same_process && life.start.term < before.term
        })
    })
}

/// Finds a node that restarts with an entry, but without a term in which it has replied, or has committed as the leader.
///
/// The entry shows that the node is no new one. Each earlier life that has appended that entry must have made such a promise.
pub(super) fn forgotten_term(facts: &RaftFacts, steps: &[FactStep<'_>]) -> Option<Breach> {
    let mut appenders = BTreeMap::<_, Vec<_>>::new();
    // The term and the event of the last promise of each life.
    let mut last_promises = BTreeMap::new();
    let mut led_terms = BTreeMap::new();
    for &FactStep { moment, life, change, decided } in steps {
        match (change, decided) {
            (Change::Append { index, term, .. }, _) => {
                appenders.entry((life.machine, life.id, (index, term))).or_default().push(life.began);
            }
            (Change::Vote { term, .. } | Change::Ack { term, .. }, Some(event)) => {
                last_promises.insert(life.began, (term, event));
            }
            (Change::Role { role, term, .. }, _) => {
                led_terms.insert(life.began, (role == Role::Leader).then_some(term));
            }
            (Change::Commit { .. }, _) if let Some(&Some(term)) = led_terms.get(&life.began) => {
                last_promises.insert(life.began, (term, moment.number()));
            }
            (Change::Start(start), _) if start.term < start.last.1 => {
                let machine = life.machine;
                let earlier_lives = appenders.get(&(machine, life.id, start.last)).into_iter().flatten();
                let lowest = earlier_lives.map(|began| last_promises.get(began)).min().flatten();

                if let Some(&(promised, event)) = lowest
                    && promised > start.term
                    && !facts.may_forget(machine, EventNumber::FIRST..moment.number())
                {
                    let what = format!("S{machine} recovered term {}, but it had acted in term {promised}", start.term);
                    let clues = [Clue::Fact(machine, moment.number()), Clue::Fact(machine, event)];
                    return Some(
                        Breach::new(durable_state_monotonic::NAME, moment, what)
                            .by(machine)
                            .clues(&clues)
                            .section("figure 2"),
                    );
                }
            }
            _ => {}
        }
    }
    None
}
