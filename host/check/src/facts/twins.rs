//! Handles nodes of different Raft groups that have the same ID, and whose facts name no group. These are *twins*.
//!
//! A *fact* is a line in which a Raft node inside a server reports one step. A *life* is the facts of a node from one
//! start on. If a server runs two groups, each with a node 1, raftbox cannot tell which life continues which after a
//! restart. So it reports only what is wrong for each possible choice:
//!
//! ```text
//! life A appends entry 5 of term 2, and acknowledges it in term 2
//! life B appends entry 5 of term 2, and votes in term 3
//! life C starts with entry 5 of term 2, but in term 1         <- violation, whether C continues A or B
//! ```

use super::RaftFacts;
use super::step::{FactStep, lives};
use crate::{Breach, Clue, durable_state_monotonic};
use raftbox_abi::note::Role;
use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::facts::Change;
use std::collections::BTreeMap;

/// Whether two lives with one ID can belong to different nodes.
///
/// `is_one_group` says that the servers of a cluster name their group. The name of a group in a test does not count,
/// because a test can use it for one cluster after the other.
pub(super) fn exist(steps: &[FactStep<'_>], is_one_group: bool) -> bool {
    let mut last_life_by_id = BTreeMap::new();
    for life in lives(steps) {
        let Some(previous) = last_life_by_id.insert(life.id, life) else { continue };
        let overlaps = previous.last_event > life.began.number();
        let is_same_process = (previous.machine, previous.boot) == (life.machine, life.boot);
        let starts_over = is_same_process && life.start.term < previous.last_term;
        if overlaps || (starts_over && !is_one_group) {
            return true;
        }
    }
    false
}

/// A step after which a node must not forget its term: a reply, or a commit as the leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct TermPromise {
    term: u64,
    event: EventNumber,
}

/// Finds a node that restarts with an entry, but with a lower term than it has promised.
///
/// The entry shows that the node is no new one. Each earlier life that has appended that entry must have promised a
/// higher term.
pub(super) fn find_forgotten_term(facts: &RaftFacts, steps: &[FactStep<'_>]) -> Option<Breach> {
    // In these maps, the moment of its start identifies a life.
    let mut lives_by_entry = BTreeMap::<_, Vec<_>>::new();
    let mut last_promises = BTreeMap::new();
    let mut led_terms = BTreeMap::new();
    for &FactStep { moment, life, change, decided } in steps {
        match (change, decided) {
            (Change::Append { index, term, .. }, _) => {
                lives_by_entry.entry((life.machine, life.id, (index, term))).or_default().push(life.began);
            }
            // A reply has left its node.
            (Change::Vote { term, .. } | Change::Ack { term, .. }, Some(event)) => {
                last_promises.insert(life.began, TermPromise { term, event });
            }
            (Change::Role { role: Role::Leader, term, .. }, _) => {
                led_terms.insert(life.began, term);
            }
            (Change::Role { .. }, _) => {
                led_terms.remove(&life.began);
            }
            (Change::Commit { .. }, _) if let Some(&term) = led_terms.get(&life.began) => {
                last_promises.insert(life.began, TermPromise { term, event: moment.number() });
            }
            (Change::Start(start), _) => {
                let (_, last_entry_term) = start.last;
                if start.term >= last_entry_term {
                    continue;
                }

                // `None` is the minimum, so one life without a promise suffices to explain the start.
                let earlier_lives = lives_by_entry.get(&(life.machine, life.id, start.last)).into_iter().flatten();
                let lowest_promise = earlier_lives.map(|began| last_promises.get(began)).min().flatten();
                if let Some(&promise) = lowest_promise
                    && promise.term > start.term
                    && !facts.may_forget(life.machine, EventNumber::FIRST..moment.number())
                {
                    return Some(forgotten_term_breach(life.machine, moment, start.term, promise));
                }
            }
            _ => {}
        }
    }
    None
}

fn forgotten_term_breach(machine: NodeId, restart: EventRef, recovered_term: u64, promise: TermPromise) -> Breach {
    let sentence = format!("S{machine} recovered term {recovered_term}, but it had acted in term {}", promise.term);
    let clues = [Clue::Fact(machine, restart.number()), Clue::Fact(machine, promise.event)];
    Breach::new(durable_state_monotonic::NAME, restart, sentence).by(machine).clues(&clues).section("figure 2")
}
