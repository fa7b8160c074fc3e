//! The recipes of `--harm`: series of faults that turn a broken rule of Raft into a wrong answer to a client.
//!
//! Each recipe elects a server that may lack a committed write. It ends when that server has answered a client. A
//! recipe is a list of instructions, which `Do` a fault or `Await` a state. They name the servers by their parts:
//!
//! | part | server |
//! |---|---|
//! | `Leader` | the leader at the start of the recipe |
//! | `Chosen` | the followers that were chosen for the recipe |
//! | `Successor` | the new leader that the last `Await` of an election has found |

use raftbox_observe::members::NodeSet;
use raftbox_scenario::moves::Action::{Crash, CutOff, Heal, LoseUnsynced, Pause, Restart, Resume, StallDisk};
use raftbox_scenario::moves::Instruction::{self, Await, Do};
use raftbox_scenario::moves::State::{
    Answers, Campaign, Commits, Elected, OldEntriesCommitted, Overtaken, SuccessorReturns, SuccessorSavesOwnEntry,
};
use raftbox_scenario::moves::Who::{Chosen, Leader, LeaderAndChosen, Successor};
use raftbox_scenario::step::Survive;

#[derive(Clone, Copy)]
pub(super) enum Recipe {
    /// The leader commits with the help of only `partners` followers. They are taken from the list of followers, from
    /// position `first` on. Then the leader loses its unsynced data if `leader_forgets`, and otherwise they do.
    ///
    /// This harms a Raft that counts its majority wrongly, or that acknowledges or counts an entry before its sync.
    LostCommit { partners: usize, first: usize, leader_forgets: bool },
    /// A leader commits entries of an earlier term, and another one overwrites them.
    ///
    /// This harms a Raft that commits such entries by counting their copies, if its messages carry few entries.
    Figure8,
    /// The voters of a new leader lose their votes, and follow the old leader again.
    ///
    /// This harms a Raft that votes before its sync.
    LostVotes,
}

/// The end of each recipe.
const NEXT_LEADER_SERVES: [Instruction; 4] =
    [Await(Elected), Await(Commits(Successor)), Await(Answers(Successor)), Do(Heal)];

const LOST_VOTES: [Instruction; 12] = [
    Do(Pause(Leader)),
    Do(CutOff(Leader)),
    // The voters elect a successor with votes that are not on their disks, and lose them.
    Await(Campaign),
    Do(StallDisk(Chosen)),
    Await(Elected),
    Do(CutOff(Successor)),
    Do(LoseUnsynced(Chosen)),
    // They commit with the old leader again, although a later term has a leader.
    Do(Resume(Leader)),
    Await(Overtaken),
    Await(Commits(Successor)),
    Await(Answers(Successor)),
    Do(CutOff(Successor)),
];

impl Recipe {
    /// Returns the recipes for a cluster of this size.
    pub(super) fn all(nodes: usize) -> Vec<Self> {
        let mut recipes =
            vec![Self::LostCommit { partners: 0, first: 0, leader_forgets: false }, Self::Figure8, Self::LostVotes];
        for partners in 1..=nodes / 2 {
            for first in 0..nodes - 1 {
                for leader_forgets in [false, true] {
                    recipes.push(Self::LostCommit { partners, first, leader_forgets });
                }
            }
        }
        recipes
    }

    /// Returns the `Chosen` followers at the start of the recipe. Only `LostCommit` has any.
    pub(super) fn partners(self, followers: NodeSet) -> NodeSet {
        let Self::LostCommit { partners, first, .. } = self else { return NodeSet::EMPTY };
        followers.iter().cycle().skip(first).take(partners).collect()
    }

    /// Returns its instructions. In figure 8, the followers apply `extra_entries` further entries that are then
    /// overwritten.
    pub(super) fn instructions(self, extra_entries: u64) -> Vec<Instruction> {
        let start = match self {
            Self::LostCommit { leader_forgets, .. } => {
                let (forgetful, holders) = if leader_forgets { (Leader, Chosen) } else { (Chosen, Leader) };
                vec![
                    Do(CutOff(LeaderAndChosen)),
                    Do(StallDisk(forgetful)),
                    Await(Commits(Leader)),
                    Await(Answers(Leader)),
                    Do(CutOff(holders)),
                    Do(LoseUnsynced(forgetful)),
                ]
            }
            Self::Figure8 => vec![
                // A successor saves one entry of its term, which reaches nobody.
                Do(CutOff(Leader)),
                Await(Elected),
                Do(CutOff(Successor)),
                Await(SuccessorSavesOwnEntry),
                Do(Crash(Successor)),
                // The first leader returns, and spreads its old entries. The successor then overwrites them.
                Await(OldEntriesCommitted(extra_entries)),
                Do(CutOff(Leader)),
                Do(Restart(Successor, Some(Survive::All))),
                Await(SuccessorReturns),
                Await(Answers(Successor)),
                Do(CutOff(Successor)),
            ],
            Self::LostVotes => LOST_VOTES.into(),
        };
        [&start[..], &NEXT_LEADER_SERVES].concat()
    }
}
