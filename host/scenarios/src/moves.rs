//! *Moves*: short sequences of faults that lead a cluster of programs (ordinary servers) into one situation.
//!
//! A random fault begins and ends at drawn times, so some situations are rare. A move waits for states instead: "cut a
//! follower off, wait until the leader has a snapshot, heal, wait until the follower has installed it". Correct servers
//! survive each move. So a move can miss a bug, but it cannot cause one.
//!
//! A move is a list of [`Instruction`]s about some servers, which [`Who`] names by their roles. The scheduler of
//! `raftbox-sim` interprets it. The flag `--harm` uses such lists too, to turn a broken rule of Raft into visible
//! damage.
//!
//! | file | content |
//! |---|---|
//! | `instruction` | the instructions: actions, and states to wait for |
//! | `variation` | the requests and the second faults that a move can draw |
//! | `catalog` | the moves of the profile `chaos` |

mod catalog;
mod instruction;
mod variation;

pub use catalog::{EACH_LEADS, FOLLOWER_LEADS, MOVES};
pub use instruction::{Action, Instruction, Request, State, Who};
pub use variation::{SecondFault, TestRequest, Variation};

use crate::mistake::describe_unknown;
use crate::{FaultKind, Scenario};
use raftbox_event::Lever;

/// A sequence of faults with one aim.
#[derive(Debug, PartialEq, Eq)]
pub struct Move {
    /// Its name in files and reports.
    pub name: &'static str,
    /// The situation that it leads to. The report of a failure quotes this.
    pub sentence: &'static str,
    /// Whether its damage stays in the data of its follower. [`FOLLOWER_LEADS`] then follows it, to show that data.
    pub affects_follower: bool,
    /// The kinds from which a `Variation` can draw an extra fault.
    pub second_faults: &'static [FaultKind],
    /// Its instructions, in parts that several moves can share.
    parts: &'static [&'static [Instruction]],
}

impl Move {
    /// Returns the move with this name.
    ///
    /// # Errors
    /// If there is none. The message has the names of all moves, or the similar one.
    pub fn named(name: &str) -> Result<&'static Self, String> {
        let names = MOVES.map(|known| known.name);
        MOVES.into_iter().find(|known| known.name == name).ok_or_else(|| describe_unknown("move", name, &names))
    }

    /// Returns its instructions.
    pub fn instructions(&self) -> impl Iterator<Item = Instruction> {
        self.parts.iter().copied().flatten().copied()
    }

    fn actions(&self) -> impl Iterator<Item = Action> {
        self.instructions().filter_map(|instruction| match instruction {
            Instruction::Do(action) => Some(action),
            Instruction::Await(_) => None,
        })
    }

    /// Returns its *levers*: the commands that it gives to the servers' Raft library. The successor in a transfer is
    /// not known yet, and is 0.
    pub fn levers(&self) -> impl Iterator<Item = Lever> {
        self.actions().filter_map(|action| match action {
            Action::Pull(_, lever) => Some(lever),
            Action::TransferTo(_) => Some(Lever::Transfer(0)),
            _ => None,
        })
    }

    /// Whether it tests a server with requests, to which a variation can add one.
    #[must_use]
    pub fn has_test(&self) -> bool {
        self.actions().any(|action| matches!(action, Action::Test(_)))
    }

    /// Whether it can reach its situation only if followers forward writes to the leader.
    #[must_use]
    pub fn needs_forwarding(&self) -> bool {
        self.instructions().any(|instruction| instruction == Instruction::Await(State::Forwarded))
    }

    /// Whether a scenario allows all kinds of faults in it, on each server.
    ///
    /// A file switches a kind off if its servers need not survive it. A move must not bring that kind back.
    pub(crate) fn is_allowed_in(&self, scenario: &Scenario) -> bool {
        self.actions().filter_map(Action::fault_kind).all(|kind| scenario.allows_everywhere(kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guide_has_each_move_with_its_sentence() {
        let entries = crate::guide::entries(crate::GUIDE);
        for Move { name, sentence, .. } in MOVES {
            assert!(entries.iter().any(|(entry, text)| entry == name && text.contains(sentence)), "{name}");
        }
    }

    #[test]
    fn a_move_has_a_place_for_its_second_faults() {
        for known in MOVES {
            let has_place = known.actions().any(|action| matches!(action, Action::Disturb(_)));
            assert_eq!(has_place, !known.second_faults.is_empty(), "{}", known.name);
        }
    }

    #[test]
    fn a_move_does_not_bring_back_a_fault_that_the_file_has_ruled_out() {
        let allowed = |keys: &str| {
            let scenario = Scenario::read("a", &format!("profile = 'chaos'\nprogram.go = '.'\n{keys}"), None).unwrap();
            Vec::from_iter(MOVES.into_iter().filter(|known| known.is_allowed_in(&scenario)).map(|known| known.name))
        };
        assert_eq!(allowed("").len(), MOVES.len());

        let without_crashes = allowed("faults.crash = false");
        assert!(without_crashes.contains(&"catch-up") && !without_crashes.contains(&"crash-in-apply"));
        assert_eq!(allowed("program.without = ['crash']"), without_crashes);
        assert!(!allowed("faults.compact = false").contains(&"catch-up"));
        assert!(!allowed("faults.transfer = false").contains(&"each-leads"));
    }
}
