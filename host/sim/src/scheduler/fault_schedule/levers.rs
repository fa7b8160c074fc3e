//! Draws two sorts of random faults for clusters of ordinary servers: levers and moves.
//!
//! A [`Lever`] makes the Raft library inside a server act: it transfers the leadership, takes a snapshot, or stalls
//! some work. A seed draws levers without knowing the library. If the library lacks one, its step is ignored.
//!
//! A [`Move`] is a fixed sequence of faults that waits for states, such as "cut a follower off until the leader has a
//! snapshot". Its *patience* is the time limit of each wait. A [`Variation`] adds a request or a second fault to it.
//!
//! [`Schedule::recur`] calls its closure for each occurrence of a kind of fault, with a time and a generator.

use super::schedule::{HALF, Schedule, random_call_number, random_index};
use raftbox_event::draw::Draw;
use raftbox_event::units::{Ratio, Span};
use raftbox_event::{Lever, Work};
use raftbox_scenario::moves::{EACH_LEADS, FOLLOWER_LEADS, Move, SecondFault, TestRequest, Variation};
use raftbox_scenario::step::{Act, Ask, Jump, Question, Target};
use raftbox_scenario::{FaultKind, Moves};

/// The share of snapshots that trim the log. After the others, a restart finds entries that its snapshot has too.
const TRIMS: Ratio = Ratio { times: 3, of: 4 };

const NO_VARIATION: Variation = Variation { request: None, second_fault: None };

/// The requests that a move draws from. A compare-and-set is listed twice, because only its answer depends on the
/// server's data.
const REQUESTS: [TestRequest; 4] =
    [TestRequest::Put, TestRequest::Delete, TestRequest::CompareAndSet, TestRequest::CompareAndSet];

/// The share of moves that get their second fault, if that is a jump of the clock.
const HAS_CLOCK_FAULT: Ratio = Ratio { times: 2, of: 3 };
/// The same share, if it is a fault of the disk.
const HAS_DISK_FAULT: Ratio = Ratio { times: 1, of: 4 };
/// The share of those clocks that jump back, which prolongs a lease.
const JUMPS_BACK: Ratio = Ratio { times: 3, of: 4 };

impl Schedule<'_> {
    pub(super) fn draw_levers(&mut self) {
        let faults = &self.scenario.faults;
        // For these servers, the scheduler turns a request for a transfer or a compaction into a lever.
        if let Some(spec) = &faults.transfer {
            self.recur(FaultKind::Transfer, spec.every, |schedule, at, draw| {
                let transfer = Question::Transfer(schedule.random_node(draw));
                schedule.act_at(at, Act::Request(1, Ask::new("", transfer), None));
            });
        }

        if let Some(spec) = &faults.compact {
            self.recur(FaultKind::Compact, spec.every, |schedule, at, draw| {
                let node = schedule.random_target(draw);
                let compaction = Act::Request(1, Ask::new("", Question::Compact), Some(node));
                schedule.act_at(at, if draw.happens(TRIMS) { compaction } else { Act::Pull(node, Lever::Snapshot) });
            });
        }

        if let Some(spec) = &faults.lag {
            self.recur(FaultKind::Lag, spec.every, |schedule, at, draw| {
                let node = schedule.random_target(draw);
                let work = if draw.happens(HALF) { Work::Applying } else { Work::Saving };
                schedule.act_at(at, Act::Pull(node, Lever::Stall(work)));
                // Saving can only wait if there is something to save.
                if work == Work::Saving && faults.compact.is_some() {
                    schedule.act_at(at, Act::Pull(node, Lever::Snapshot));
                }
                schedule.end_at(at + draw.within(spec.lasts.range()), Act::Pull(node, Lever::Resume(work)));
            });
        }
    }

    /// Draws the moves in rounds. Each round has each move once, so that a short run has as many kinds as possible.
    pub(super) fn draw_moves(&mut self) {
        let Some(Moves { every, patience, only, vary }) = &self.scenario.faults.moves else { return };
        let allowed = Vec::from_iter(only.iter().filter_map(|name| Move::named(name).ok()));
        let move_act = |what, follower, variation| Act::Move { what, follower, patience: *patience, variation };

        // `follower-leads` elects a follower after another move, to show that follower's data. It is drawn only if it
        // is the only move.
        let mut drawable = allowed.clone();
        drawable.retain(|what| **what != EACH_LEADS);
        if drawable.len() > 1 {
            drawable.retain(|what| **what != FOLLOWER_LEADS);
        }

        let mut round = Vec::new();
        let mut next_move = |draw: &mut Draw| {
            if round.is_empty() {
                round.clone_from(&drawable);
            }
            round.swap_remove(random_index(draw, round.len()))
        };
        if !drawable.is_empty() {
            self.recur(FaultKind::Moves, *every, |schedule, at, draw| {
                let what: &'static Move = next_move(draw);
                let follower = schedule.random_target(draw);
                let variation = if *vary { schedule.random_variation(what, *patience, draw) } else { NO_VARIATION };
                schedule.act_at(at, move_act(what, follower, variation));
                if what.affects_follower && allowed.contains(&&FOLLOWER_LEADS) {
                    schedule.act_at(at, move_act(&FOLLOWER_LEADS, follower, NO_VARIATION));
                }
            });
        }

        // This move waits for the end of the fault window by itself.
        if allowed.contains(&&EACH_LEADS) {
            let at = self.scenario.faults.from.0 + 1;
            self.add_fault(FaultKind::Moves, &mut |schedule| {
                schedule.act_at(at, move_act(&EACH_LEADS, Target::Leader, NO_VARIATION));
            });
        }
    }

    fn random_variation(&self, what: &Move, patience: Span, draw: &mut Draw) -> Variation {
        let drawn_request = REQUESTS[random_index(draw, REQUESTS.len())];
        let request = if what.has_test() { Some(drawn_request) } else { None };

        // Jump by 0.5 to 2.5 times the patience, which is about the length of a move. After such a jump back, a lease
        // that trusts the clock outlives the move.
        let distance = (patience.0 / 2 + draw.below(patience.0 * 2)).min(Span::MAX.0).cast_signed();
        let jump = Jump(if draw.happens(JUMPS_BACK) { -distance } else { distance });

        let mut kinds = what.second_faults.to_vec();
        kinds.retain(|kind| self.scenario.allows_everywhere(*kind));
        let kind = kinds.get(random_index(draw, kinds.len()));

        // A server can stop after an error of its disk, and the move then misses its situation.
        let chance = if kind == Some(&FaultKind::Clock) { HAS_CLOCK_FAULT } else { HAS_DISK_FAULT };
        let second_fault = match kind {
            Some(kind) if draw.happens(chance) => SecondFault::of(*kind, jump, random_call_number(draw)),
            _ => None,
        };
        Variation { request, second_fault }
    }
}
