//! The first state of each chapter of the introduction to Raft, and its timing.
//!
//! The *reader* of the page writes a *word* to the cluster, and a *copy* is a message or a log entry with that write.
//! A [`Scene`] says who leads and who has the word. Its timeouts and delays are tuned, so that the real nodes produce
//! the story that the chapter tells.

use crate::cluster::SECOND;
use raftbox_event::{Micros, NodeId};

/// A chapter of the page. Its name is part of the URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chapter {
    /// A cluster stores one word after the other, and the reader can break it.
    Welcome,
    /// The same, but the leader answers after two copies. It replaces the first screen, and has no URL.
    RuleOff,
    /// One computer stores the word.
    OneComputer,
    /// A second one has a copy.
    Copy,
    /// A leader copies the word to the others.
    Leader,
    /// Two clients write at the same time.
    Order,
    /// The leader crashes, and its heartbeats stop.
    Silence,
    /// The others vote.
    Votes,
    /// Two candidates get two votes each.
    Tie,
    /// The leader crashes before or after a majority has the word.
    Majority,
    /// The network is split.
    Split,
    /// A candidate without the word asks for a vote.
    OldLog,
    /// A computer returns with an old write.
    Repair,
    /// One cluster answers too early.
    Bug,
}

impl Chapter {
    /// All chapters with their names, in the order of the page.
    pub const ALL: [(&str, Self); 14] = [
        ("welcome", Self::Welcome),
        ("rule-off", Self::RuleOff),
        ("one-computer", Self::OneComputer),
        ("copy", Self::Copy),
        ("leader", Self::Leader),
        ("order", Self::Order),
        ("silence", Self::Silence),
        ("votes", Self::Votes),
        ("tie", Self::Tie),
        ("majority", Self::Majority),
        ("split", Self::Split),
        ("old-log", Self::OldLog),
        ("repair", Self::Repair),
        ("bug", Self::Bug),
    ];

    /// The chapter with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().find(|(known, _)| *known == name).map(|(_, chapter)| *chapter)
    }

    /// Whether this is one of the two opening chapters, in which a client writes words without the reader.
    #[must_use]
    pub fn is_first_screen(self) -> bool {
        matches!(self, Self::Welcome | Self::RuleOff)
    }

    /// Whether the reader can crash nodes and cut links. That would spoil a close race, or a comparison.
    #[must_use]
    pub fn is_free(self) -> bool {
        !matches!(self, Self::Order | Self::Tie | Self::OldLog | Self::Bug)
    }

    /// The names of the two clusters, if the chapter has two.
    #[must_use]
    pub fn names(self) -> Option<[&'static str; 2]> {
        match self {
            Self::OldLog => Some(["S3 says no", "S3 says yes"]),
            Self::Bug => Some(["Raft: “done” at 3", "Bug: “done” at 2"]),
            _ => None,
        }
    }
}

/// The rule of Raft that some nodes break.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// All nodes are correct.
    Kept,
    /// S3 votes for candidates whose logs are older than its own.
    VotesForOldLogs,
    /// The leader answers after two copies.
    AnswersTooEarly,
}

/// The broken nodes of `node-guest/mutants` that the chapters use. They are the engine's modules 1 and 2.
pub const BROKEN: [&str; 2] = ["log_not_compared", "quorum_too_small"];

/// An event of a scene that needs no action of the reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScriptedEvent {
    /// The reader's word is sent.
    ReaderWrites,
    /// The other client sends its word to this node.
    OtherWrites(NodeId),
    /// A node crashes.
    Crash(NodeId),
    /// A node starts.
    Start(NodeId),
}

/// The beginning of a chapter.
#[derive(Clone, Debug)]
pub struct Scene {
    /// The number of nodes.
    pub nodes: NodeId,
    /// The seed of timeouts.
    pub seed: u64,
    /// The first leader. If `leader` is another node, this one is down, with an old write that no other node has.
    pub first_leader: NodeId,
    /// The leader when the scene begins.
    pub leader: Option<NodeId>,
    /// The nodes with the word. The others are down.
    pub holders: Vec<NodeId>,
    /// The bounds of each node's first election timeout, in tenths of a second.
    timeouts: [(u64, u64); 5],
    /// A node, and the order in which its broadcasts arrive. Those of other nodes go around the ring.
    broadcast_order: Option<(NodeId, [NodeId; 4])>,
    /// An extra delay for all copies but the first.
    pub late_copies: Micros,
    /// An extra delay for all vote requests but the first.
    pub late_votes: Micros,
    /// A further delay for the last two copies.
    pub late_last_copies: Micros,
    /// The word of the other client.
    pub other: &'static str,
    /// The node on whose behalf the reader votes.
    pub reader_votes_for: Option<NodeId>,
    /// Events, each with its delay after the start of the scene.
    pub after_start: Vec<(Micros, ScriptedEvent)>,
    /// Events, each with its delay after the first election.
    pub after_election: Vec<(Micros, ScriptedEvent)>,
    rule: Rule,
}

const ALL: [NodeId; 5] = [1, 2, 3, 4, 5];

impl Scene {
    /// Five nodes with empty logs, led by S1.
    fn five(rule: Rule) -> Self {
        Self {
            nodes: 5,
            seed: 4,
            first_leader: 1,
            leader: Some(1),
            holders: Vec::new(),
            timeouts: [(44, 62); 5],
            broadcast_order: None,
            late_copies: 0,
            late_votes: 0,
            late_last_copies: 0,
            other: "",
            reader_votes_for: None,
            after_start: Vec::new(),
            after_election: Vec::new(),
            rule,
        }
    }

    /// The beginning of a chapter. `has_word` is whether the reader has typed a word before.
    #[must_use]
    pub fn of(chapter: Chapter, rule: Rule, has_word: bool) -> Self {
        let five = Self::five(rule);
        let s4_first = Some((4, [5, 3, 2, 1]));
        match chapter {
            Chapter::Welcome => {
                Self { holders: ALL.into(), timeouts: [(86, 88), (44, 46), (30, 32), (72, 74), (58, 60)], ..five }
            }
            // The timeouts are long enough for a cut-off leader to confirm a word before another one is elected.
            Chapter::RuleOff => {
                Self { holders: ALL.into(), timeouts: [(120, 122), (78, 80), (64, 66), (106, 108), (92, 94)], ..five }
            }
            Chapter::OneComputer => {
                let after_start = if has_word { vec![(0, ScriptedEvent::ReaderWrites)] } else { Vec::new() };
                Self { nodes: 1, after_start, ..five }
            }
            Chapter::Copy => Self { nodes: 2, holders: vec![1, 2], ..five },
            // The delay makes the answer arrive before the fourth copy.
            Chapter::Leader => Self { late_last_copies: SECOND, ..five },
            Chapter::Order => Self { other: "pear", ..five },
            Chapter::Silence => {
                Self { holders: ALL.into(), timeouts: [(60, 70), (60, 70), (33, 35), (60, 70), (60, 70)], ..five }
            }
            Chapter::Votes => Self {
                leader: None,
                holders: ALL.into(),
                timeouts: [(44, 62), (40, 50), (50, 60), (45, 60), (50, 70)],
                ..five
            },
            Chapter::Tie => Self {
                leader: None,
                holders: ALL.into(),
                timeouts: [(44, 62), (28, 29), (44, 46), (28, 29), (75, 90)],
                ..five
            },
            Chapter::Majority => Self {
                timeouts: [(80, 90), (80, 90), (50, 51), (33, 35), (80, 90)],
                broadcast_order: s4_first,
                after_start: vec![(SECOND * 9 / 10, ScriptedEvent::ReaderWrites)],
                ..five
            },
            Chapter::Split => Self {
                other: "new",
                first_leader: 4,
                leader: Some(4),
                holders: ALL.into(),
                timeouts: [(34, 37), (60, 70), (80, 90), (44, 62), (60, 70)],
                ..five
            },
            Chapter::OldLog => Self {
                holders: vec![1, 2, 3],
                timeouts: [(90, 100), (90, 100), (64, 65), (22, 23), (90, 100)],
                broadcast_order: s4_first,
                late_votes: SECOND * 7 / 10,
                reader_votes_for: Some(3),
                after_start: [ScriptedEvent::Crash(1), ScriptedEvent::Start(4), ScriptedEvent::Start(5)]
                    .map(|event| (SECOND * 17 / 10, event))
                    .into(),
                after_election: vec![(4 * SECOND, ScriptedEvent::Start(1))],
                ..five
            },
            Chapter::Repair => Self { leader: Some(3), holders: vec![2, 3, 4, 5], other: "old", ..five },
            Chapter::Bug => Self {
                timeouts: [(110, 120), (110, 120), (110, 120), (33, 35), (110, 120)],
                // The delay makes the answer of the broken node arrive before the third copy.
                late_copies: SECOND * 19 / 10,
                after_start: vec![(SECOND * 9 / 10, ScriptedEvent::ReaderWrites)],
                after_election: vec![(7 * SECOND, ScriptedEvent::Start(1))],
                ..five
            },
        }
    }

    /// Returns the index of the engine's module that a node runs: 0 for the correct one, or one of [`BROKEN`].
    #[must_use]
    pub fn guest(&self, node: NodeId) -> usize {
        match self.rule {
            Rule::VotesForOldLogs if node == 3 => 1,
            Rule::AnswersTooEarly => 2,
            _ => 0,
        }
    }

    /// Returns the bounds of a node's first election timeout.
    #[must_use]
    pub fn first_timeout(&self, node: NodeId) -> (Micros, Micros) {
        let (shortest, longest) = self.timeouts[node as usize - 1];
        (shortest * SECOND / 10, longest * SECOND / 10)
    }

    /// Returns the position of a receiver in a broadcast, from 0. For S4, the usual order is S5, S1, S2, S3.
    #[must_use]
    pub fn rank(&self, from: NodeId, to: NodeId) -> u64 {
        let rank = match self.broadcast_order {
            Some((node, order)) if node == from => order.iter().position(|other| *other == to).unwrap_or_default(),
            _ => ((to + self.nodes - from) % self.nodes).saturating_sub(1) as usize,
        };
        rank as u64
    }
}
